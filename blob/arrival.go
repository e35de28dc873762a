package blob

import (
	"context"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/directio"
	"github.com/gatesync/gatesync/manifest"
)

// MinArrival is the size from which it pays to copy a blob while it arrives.
const MinArrival = 16 << 20

// A tree that copies a blob may be so many chunks behind, and still gets them from memory. They are long enough for direct writes.
const (
	sharedChunks    = 6
	sharedChunkSize = 512 << 10
)

// Arrival is a large blob that the store is still receiving. The store never waits for its readers.
type Arrival struct {
	Ref manifest.BlobRef // PutWatched leaves out the digest

	file   *os.File // the readers' own
	chunks *chunkRing
	grown  await.Broadcast

	isForTree bool        // it was delivered by Arrivals
	isCopied  atomic.Bool // CopyTo has begun

	mu      sync.Mutex
	written int64
	digest  manifest.Digest
	ended   bool
	err     error
}

func newArrival(ref manifest.BlobRef) *Arrival {
	return &Arrival{Ref: ref, chunks: newChunkRing(2, copyChunk)}
}

// Arrivals delivers the large blobs that begin to arrive while a goroutine waits for one. That
// goroutine must close them.
func (s *Store) Arrivals() <-chan *Arrival { return s.arrivals }

// announce offers the blob that is being written to path, and returns its Arrival in any case.
func (s *Store) announce(ref manifest.BlobRef, path string) *Arrival {
	if ref.Size < MinArrival {
		return newArrival(ref)
	}
	file, err := os.Open(path)
	if err != nil {
		return newArrival(ref)
	}

	a := &Arrival{Ref: ref, file: file, chunks: newChunkRing(sharedChunks, sharedChunkSize), isForTree: true}
	select {
	case s.arrivals <- a:
		return a
	default:
		_ = a.Close() // nothing was written through it
		return newArrival(ref)
	}
}

// writeOf returns how the store writes the next chunk. While a tree copies the blob from memory, the store's copy is not
// read again soon, and bypasses the page cache.
func (a *Arrival) writeOf(d disk) directio.WriteFunc {
	if a.isForTree && a.isCopied.Load() {
		return directio.Wrap(d.write)
	}
	return d.write
}

// share lets the readers have the chunk that was just filled, while the store still writes it.
func (a *Arrival) share(offset int64, n int) {
	a.chunks.filled(offset, n)
	a.grown.Send()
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
	a.isCopied.Store(true)
	var buf []byte
	for copied := int64(0); ctx.Err() == nil; {
		grown := a.grown.Next()
		a.mu.Lock()
		written, ended, err := a.written, a.ended, a.err
		a.mu.Unlock()
		if err != nil {
			return err
		}
		if ended && copied == a.Ref.Size {
			return nil
		}

		data, giveBack := a.chunks.borrow(copied)
		if data == nil && copied >= written {
			await.Next(ctx, grown, nil)
			continue
		}
		if data == nil {
			buf = slices.Grow(buf[:0], a.chunks.size)
			data, giveBack = buf[:min(int64(a.chunks.size), written-copied)], func() {}
			if _, err := a.file.ReadAt(data, copied); err != nil {
				return err
			}
		}

		_, err = w.Write(data)
		giveBack()
		if err != nil {
			return err
		}
		copied += int64(len(data))
	}
	return ctx.Err()
}

// Close releases the Arrival.
func (a *Arrival) Close() error { return a.file.Close() }
