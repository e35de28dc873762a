package blob

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/wait"
)

// MinArrival is the size from which it pays to copy a blob while it arrives.
const MinArrival = 16 << 20

// Arrival is a large blob that the store is still receiving. The store never waits for its readers.
type Arrival struct {
	Ref manifest.BlobRef // PutWatched leaves out the digest

	file  *os.File // the readers' own
	grown wait.Broadcast

	mu      sync.Mutex
	written int64
	digest  manifest.Digest
	ended   bool
	err     error
}

// Arrivals delivers the large blobs that begin to arrive while a goroutine waits for one. That
// goroutine must close them.
func (s *Store) Arrivals() <-chan *Arrival { return s.arrivals }

// announce offers the blob that is being written to path, and returns its Arrival in any case.
func (s *Store) announce(ref manifest.BlobRef, path string) *Arrival {
	a := &Arrival{Ref: ref}
	if ref.Size < MinArrival {
		return a
	}
	var err error
	if a.file, err = os.Open(path); err == nil {
		select {
		case s.arrivals <- a:
		default:
			_ = a.Close() // nothing was written through it
		}
	}
	return a
}

func (a *Arrival) grow(written int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.written = written
	a.grown.Send()
}

func (a *Arrival) end(digest manifest.Digest, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended, a.digest, a.err = true, digest, err
	a.grown.Send()
}

// Digest returns the digest once the store has all of the content.
func (a *Arrival) Digest() (d manifest.Digest, known bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.digest, a.ended && a.err == nil
}

// CopyTo writes the content as it arrives. It returns nil only after the store has verified or computed
// the digest. Several copies may run at once.
func (a *Arrival) CopyTo(ctx context.Context, w io.Writer) error {
	buf := make([]byte, copyChunk)
	for copied := int64(0); ctx.Err() == nil; {
		grown := a.grown.Next()
		a.mu.Lock()
		written, ended, err := a.written, a.ended, a.err
		a.mu.Unlock()
		switch {
		case err != nil:
			return err
		case ended && copied == a.Ref.Size:
			return nil
		case copied < written:
			n, readErr := a.file.ReadAt(buf[:min(copyChunk, written-copied)], copied)
			if _, err := w.Write(buf[:n]); err != nil || readErr != nil {
				return errors.Join(readErr, err)
			}
			copied += int64(n)
			continue
		}
		await.Next(ctx, grown, nil)
	}
	return ctx.Err()
}

// Close releases the Arrival.
func (a *Arrival) Close() error { return a.file.Close() }
