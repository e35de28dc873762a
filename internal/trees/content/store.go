package content

import (
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/longlock"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/manifest"
)

// Store is the blob store, with a memory of recently written and found blobs. Content on
// its way is not in the log yet, so nothing refers to it. The cleanup must not remove it. A
// blob is recent if it was touched since the cleanup before the last one. A Store is safe
// for concurrent use.
type Store struct {
	*blob.Store

	// Dropped are the old versions that were removed for want of space.
	Dropped *Dropped

	opened   time.Time
	diskFull atomic.Bool // see DiskFull

	mu sync.Mutex
	// When content was put or found last, in seconds since opened: after the last collection, and
	// between that and the one before it.
	touched, earlier map[digestPrefix]uint32
	// The same for earlier runs. Such content is recent, but may be dropped for room.
	inheritedTouched, inheritedEarlier prefixList

	hasGap     bool   // they lack what a crashed run has touched
	recentPath string // where Close saves them, or ""

	cleaning longlock.Mutex // held during a cleanup
}

// digestPrefix is the beginning of a digest, which takes an eighth of the memory. If two blobs share
// a prefix, touching one also keeps the other a little longer.
type digestPrefix uint32

func briefOf(d manifest.Digest) digestPrefix { return digestPrefix(binary.BigEndian.Uint32(d[:4])) }

// NewStore makes a Store from its parts.
func NewStore(s *blob.Store, dropped *Dropped) *Store {
	return &Store{Store: s, Dropped: dropped, opened: time.Now(), touched: map[digestPrefix]uint32{}}
}

// DiskFull reports whether the disk was short of space at the last cleanup, and no old version could be dropped for that.
func (b *Store) DiskFull() bool { return b.diskFull.Load() }

func (b *Store) Touch(d manifest.Digest) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.touched[briefOf(d)] = uint32(time.Since(b.opened) / time.Second)
	b.Dropped.forget(d)
}

// usedWithin reports whether content was touched within the given time.
func (b *Store) usedWithin(d manifest.Digest, within time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.usedWithinLocked(d, within)
}

func (b *Store) usedWithinLocked(d manifest.Digest, within time.Duration) bool {
	seconds, ok := b.lastTouch(d)
	return ok && time.Since(b.opened)-time.Duration(seconds)*time.Second <= within
}

// lastTouch returns when recent content was touched. mu is held.
func (b *Store) lastTouch(d manifest.Digest) (seconds uint32, ok bool) {
	if seconds, ok = b.touched[briefOf(d)]; !ok {
		seconds, ok = b.earlier[briefOf(d)]
	}
	return seconds, ok
}

// drop marks content that nothing but the history needs, so that the next collection
// removes it. It does nothing if the content was touched meanwhile.
func (b *Store) drop(ref manifest.BlobRef) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.usedWithinLocked(ref.Digest, minEvictionAge) {
		b.Dropped.add(ref)
	}
}

// Put is the store's, remembered.
func (b *Store) Put(r io.Reader) (manifest.BlobRef, error) { return b.remember(b.Store.Put(r)) }

func (b *Store) remember(ref manifest.BlobRef, err error) (manifest.BlobRef, error) {
	if err == nil {
		b.Touch(ref.Digest)
	}
	return ref, err
}

// PutKnown is the store's, remembered before it begins.
func (b *Store) PutKnown(ref manifest.BlobRef, r io.Reader) error {
	b.Touch(ref.Digest)
	return b.Store.PutKnown(ref, r)
}

// PutCompressed is the store's, remembered before it begins.
func (b *Store) PutCompressed(ref manifest.BlobRef, block []byte) error {
	b.Touch(ref.Digest)
	return b.Store.PutCompressed(ref, block)
}

// PutWatched is the store's, remembered.
func (b *Store) PutWatched(r io.Reader, size int64, watch func(*blob.Arrival)) (manifest.BlobRef, error) {
	return b.remember(b.Store.PutWatched(r, size, watch))
}

// PutEarly is the store's, remembered as soon as the digest is known.
func (b *Store) PutEarly(size int64, head io.Reader, remainder blob.Remainder) error {
	return b.Store.PutEarly(size, head, func() (manifest.Digest, io.Reader, error) {
		d, rest, err := remainder()
		if err == nil {
			b.Touch(d)
		}
		return d, rest, err
	})
}

// PutDurable is the store's, remembered before it begins.
func (b *Store) PutDurable(blobs [][]byte) error {
	for _, content := range blobs {
		b.Touch(manifest.DigestOf(content))
	}
	return b.Store.PutDurable(blobs)
}

// PutRest is the store's, remembered before it begins.
func (b *Store) PutRest(ref manifest.BlobRef, begun int64, r io.Reader) error {
	b.Touch(ref.Digest)
	return b.Store.PutRest(ref, begun, r)
}

// Has reports whether the store has a blob. The caller may give a receipt for it next, so
// the blob counts as recent.
func (b *Store) Has(d manifest.Digest) bool {
	has := b.Store.Has(d)
	if has {
		b.Touch(d)
	}
	return has
}

// recent reports whether content was touched since the collection before the last.
func (b *Store) recent(d manifest.Digest) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, touched := b.lastTouch(d)
	return touched || b.inheritedTouched.has(briefOf(d)) || b.inheritedEarlier.has(briefOf(d))
}

// age starts the time until the next cleanup, and forgets blobs that are not recent any
// more.
func (b *Store) age() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.earlier, b.touched = b.touched, map[digestPrefix]uint32{}
	b.inheritedEarlier, b.inheritedTouched = b.inheritedTouched, nil
	b.hasGap = false
}

// Open opens the blob store of a data directory.
func Open(d datadir.Dir, cfg config.Config, logger *slog.Logger) (*Store, error) {
	dropped, err := OpenDropped(filepath.Join(d.Blobs(), "dropped.json"))
	if err != nil {
		return nil, err
	}
	s, err := OpenBlobs(d, cfg, logger)
	if err != nil {
		return nil, err
	}
	if err := s.Compress(); err != nil { // the disk is full, and the next start tries again
		logger.Warn("new content is stored without compression", "err", err)
	}
	store := NewStore(s, dropped)
	store.inherit(d.Path("recent.bin"))
	return store, nil
}

func OpenBlobs(d datadir.Dir, cfg config.Config, logger *slog.Logger) (*blob.Store, error) {
	s, err := blob.Open(d.Blobs(), blob.Options{Reserve: int64(cfg.FreeReserve), Log: logger})
	if err != nil {
		return nil, fmt.Errorf("open the blob store: %w", err)
	}
	return s, nil
}
