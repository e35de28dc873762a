package blob

import (
	"errors"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
)

// Options configures Open. The zero value is ready for use.
type Options struct {
	// Reserve is how many bytes of the disk the store leaves free.
	Reserve int64
	// PackLimit is the largest size of a pack. The default is 64 MiB, the maximum 1 GiB.
	PackLimit int64
	// SmallLimit is the size of the largest blob that goes into a pack. The default is
	// 128 KiB, the maximum 1 MiB.
	SmallLimit int64
	// Log gets a line for each damage. It may be nil.
	Log *slog.Logger
}

// Store keeps blobs in a directory. All methods are safe for concurrent use.
//
// Locks are taken in the order of the fields: collecting, flushing, appending, mu. While mu
// is held, a file can be renamed, but nothing is written or flushed. So Has never waits for
// the disk.
type Store struct {
	dir       string
	id        string
	opts      Options
	logger    *slog.Logger
	disk      disk
	room      spaceGuard
	damage    []Damage
	buffers   sync.Pool // *[]byte of headerSize+SmallLimit+1
	packing   sync.Pool // *[]byte for any record in compressed form
	unpackers sync.Pool // *unpacker
	tmp       *os.File  // the tmp directory, held open so that syncfs reports what went wrong since

	collecting sync.Mutex // one Collect at a time

	joining    sync.Mutex                   // guards next
	next       *flushRound                  // the flush that is waited for but has not begun
	flushing   sync.Mutex                   // one flush at a time
	looseDirty bool                         // guarded by flushing: loose/ has names that are not flushed
	suspects   map[manifest.Digest]struct{} // guarded by flushing: pending files whose flush failed

	appending sync.Mutex // orders appends to packs
	current   *pack      // guarded by appending; nil: the next append begins one
	last      uint32     // guarded by appending: the newest pack's number
	failed    []*pack    // guarded by appending: their flush failed, see rescue
	lost      error      // guarded by appending: ErrLost, for ever

	mu      sync.RWMutex
	closed  bool
	index   *index
	packs   map[uint32]*pack
	pending map[manifest.Digest]struct{} // the loose blobs that lie in tmp/, not flushed
	spooled uint32                       // counts loose blobs
	touched map[manifest.Digest]struct{} // while a Collect runs: put or asked for since it began
	bytes   int64                        // of all blobs
	used    int64                        // on disk

	hurtPacks map[uint32]struct{} // guarded by mu: damage was found in them
	hurt      await.Signal        // see Hurt
	corrupt   atomic.Uint64       // see Corrupt

	hashed   atomic.Uint64 // see Hashed
	compress atomic.Bool   // see Compress
	arrivals chan *Arrival // see Arrivals
}

// blobLocation is where a blob is stored. It is small, because there is one for each blob.
// Two copies of a blob never have the same location.
type blobLocation struct {
	size   int64
	offset uint32 // in the pack; of a loose blob a number of its own
	pack   uint32 // its number, or one of the below
	stored uint32 // bytes in the pack; of a loose blob 0
	check  checksum
}

// locationOf returns where a record lies.
func locationOf(r record, pack uint32) blobLocation {
	return blobLocation{size: r.size, offset: uint32(r.offset), pack: pack, stored: uint32(r.stored)}
}

// record is the opposite of locationOf.
func (at blobLocation) record(d manifest.Digest) record {
	return record{digest: d, offset: int64(at.offset), size: at.size, stored: int64(at.stored)}
}

const (
	loose   uint32 = 0              // a file of its own in loose/
	pending uint32 = math.MaxUint32 // a file of its own in tmp/, not flushed
)

// Stats describes the size of a store.
type Stats struct {
	Blobs int
	Bytes int64 // of content
	Disk  int64 // of files, with what Collect would free
}

// ID returns the id of the store: "s-" and 32 hex digits. It is made together with the
// directory. A store whose content was wiped gets another one.
func (s *Store) ID() string { return s.id }

// Scratch returns a directory on the file system of the store. Callers may keep files there
// that are of no use after a restart, because Open empties it.
func (s *Store) Scratch() string { return filepath.Join(s.dir, "tmp") }

// Damage lists the unreadable parts that Open has found.
func (s *Store) Damage() []Damage { return append([]Damage(nil), s.damage...) }

// Has reports whether the store has the blob. The blob is complete, but perhaps not flushed.
// A Collect that runs at the time of the call keeps the blob.
func (s *Store) Has(d manifest.Digest) bool {
	_, ok := s.lookup(d)
	return ok
}

// Size returns the size of a blob. ok is false if the store does not have it.
func (s *Store) Size(d manifest.Digest) (size int64, ok bool) {
	at, ok := s.lookup(d)
	return at.size, ok
}

// Stats returns how much the store holds. It does not read the disk.
func (s *Store) Stats() Stats {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return Stats{Blobs: s.index.count, Bytes: s.bytes, Disk: s.used}
}

// Close flushes and closes the store. Open Readers stay usable. All other calls return
// ErrClosed from then on.
func (s *Store) Close() error {
	err := s.Flush()
	if errors.Is(err, ErrClosed) {
		return nil
	}
	s.flushing.Lock()
	defer s.flushing.Unlock()
	s.appending.Lock()
	defer s.appending.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	if p := s.current; p != nil && p.failed == nil && p.flushed == p.end {
		s.trySeal(p)
	}
	s.current = nil
	for _, p := range s.packs {
		p.release()
	}
	return errors.Join(err, s.tmp.Close())
}

// lookup finds a blob and protects it from a Collect that is running.
func (s *Store) lookup(d manifest.Digest) (blobLocation, bool) {
	s.mu.RLock()
	at, ok := s.index.get(d)
	collecting := s.touched != nil
	s.mu.RUnlock()
	if !ok || !collecting {
		return at, ok
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, ok = s.index.get(d); ok {
		s.touch(d)
	}
	return at, ok
}

// touch notes that a blob was stored or looked up. mu is held for writing.
func (s *Store) touch(d manifest.Digest) {
	if s.touched != nil {
		s.touched[d] = struct{}{}
	}
}

// set records the location of a blob. mu is held.
func (s *Store) set(d manifest.Digest, at blobLocation) {
	s.bytes += at.size - s.index.set(d, at).size
}

// unset forgets a blob. mu is held.
func (s *Store) unset(d manifest.Digest) {
	s.bytes -= s.index.delete(d).size
}

func (s *Store) packPath(n uint32) string { return filepath.Join(s.dir, "packs", packName(n)) }

// ownPath returns the file of a large blob.
func (s *Store) ownPath(d manifest.Digest, at blobLocation) string {
	if at.pack == pending {
		return s.pendingPath(d)
	}
	return s.loosePath(d)
}

func (s *Store) loosePath(d manifest.Digest) string {
	return filepath.Join(s.dir, "loose", d.String())
}

func (s *Store) pendingPath(d manifest.Digest) string {
	return filepath.Join(s.dir, "tmp", d.String())
}

// isAt reports whether both locations are those of one copy.
func (at blobLocation) isAt(other blobLocation) bool {
	at.check = other.check
	return at == other
}
