package fallback

import (
	"bytes"
	linked "container/list"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/fallback/blocks"
	"github.com/gatesync/gatesync/fallback/delta"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
)

// The forms of a delta on the wire (Piece.form).
const (
	formWhole      uint32 = iota // no delta
	formDictionary               // zstd with the base as its dictionary, for small content
	formCopies                   // package blocks' Delta, compressed
	formCompressed               // no delta: a small blob as it is stored
)

const (
	minDeltaContent = 512      // smaller content is sent whole
	maxDelta        = 64 << 20 // size of one delta; content that differs by more is sent whole, which can be resumed
	maxSizeRatio    = 8        // no delta is made between two sizes that differ by more than this factor

	cacheMemory     = 16 << 20        // for deltas that are kept, because other nodes need the same ones
	cacheDisk       = 256 << 20       // the same for those in files
	cacheTTL        = 1 * time.Minute // after the last use
	cacheEntryCost  = 512             // memory for an entry, beside its delta
	maxDeltaWorkers = 2               // large deltas that are made or applied at a time
)

// formOf returns the form of a delta between two sizes, or formWhole if none is made.
func formOf(size, base int64) uint32 {
	switch {
	case size < minDeltaContent || base < 8 || base/maxSizeRatio > size || size/maxSizeRatio > base:
		return formWhole
	case size <= delta.SmallLimit && base <= delta.DictLimit:
		return formDictionary
	}
	return formCopies
}

// deltaKey is a blob and the older version that it replaces.
type deltaKey struct{ digest, base manifest.Digest }

// deltaCache makes deltas and keeps them for a while, because several nodes need the same
// ones. Safe for concurrent use.
type deltaCache struct {
	codec *delta.Codec
	store Store
	dir   string
	slots chan struct{} // held while a large delta is made or applied

	mu        sync.Mutex
	cache     map[deltaKey]*cachedDelta
	recent    *linked.List // of *cachedDelta, the most recently used one last
	memory    int64
	disk      int64
	most      struct{ memory, disk int64 }
	expire    *time.Timer
	retainers atomic.Int64 // calls of Spread that have made deltas and not yet sent all of them; none expires meanwhile
	closed    bool
}

// cachedDelta is a cache entry. It holds a delta, or records that no useful delta exists.
type cachedDelta struct {
	kin         deltaKey
	recentEntry *linked.Element // guarded by deltas.mu
	done        chan struct{}
	form        uint32
	data        *spool // set once done is closed; nil: send the content whole
	users       int    // guarded by deltas.mu
	dropped     bool   // removed from the cache; guarded by deltas.mu
}

func (m *cachedDelta) finished() bool { return await.IsClosed(m.done) }

func newDeltaCache(store Store) *deltaCache {
	d := &deltaCache{
		codec: delta.NewCodec(), store: store, slots: make(chan struct{}, maxDeltaWorkers),
		cache: map[deltaKey]*cachedDelta{}, recent: linked.New(),
	}
	d.most.memory, d.most.disk = cacheMemory, cacheDisk
	return d
}

// possible reports whether a delta between a blob and a base may be made here. It reads
// no content.
func (d *deltaCache) possible(ref manifest.BlobRef, base manifest.Digest) bool {
	if base.IsZero() || base == ref.Digest {
		return false
	}
	size, ok := d.store.Size(base)
	return ok && formOf(ref.Size, size) != formWhole
}

// slowToMake reports whether making the delta takes time.
func (d *deltaCache) slowToMake(ref manifest.BlobRef, base manifest.Digest) bool {
	if !d.possible(ref, base) {
		return false
	}
	size, ok := d.store.Size(base)
	return ok && formOf(ref.Size, size) == formCopies
}

// get returns the delta for a blob, and makes it if necessary. It returns nil if the
// content is to be sent whole. The caller has to release the delta.
func (d *deltaCache) get(ctx context.Context, ref manifest.BlobRef, base manifest.Digest) *cachedDelta {
	if !d.possible(ref, base) {
		return nil
	}
	k := deltaKey{ref.Digest, base}
	for ctx.Err() == nil {
		m, mine := d.begin(k)
		if m == nil {
			return nil
		}
		if mine {
			err := d.make(ctx, m, ref, base)
			d.finish(m, err)
		}
		if !await.Next(ctx, m.done, nil) {
			d.release(m)
			return nil
		}
		if m.data != nil {
			return m
		}
		again := m.form == formWhole // the goroutine that made it gave up
		d.release(m)
		if !again || mine {
			return nil
		}
	}
	return nil
}

// ready is get for deltas that are already made, or quickly made.
func (d *deltaCache) ready(ctx context.Context, ref manifest.BlobRef, base manifest.Digest) *cachedDelta {
	if !d.slowToMake(ref, base) {
		return d.get(ctx, ref, base)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.cache[deltaKey{ref.Digest, base}]
	if m == nil || !m.finished() || m.data == nil {
		return nil
	}
	m.users++
	return m
}

// begin returns the entry of a delta and counts a user. With mine, the caller has to
// make the delta.
func (d *deltaCache) begin(k deltaKey) (m *cachedDelta, mine bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil, false
	}
	m = d.cache[k]
	if m == nil {
		m, mine = &cachedDelta{kin: k, done: make(chan struct{})}, true
		m.recentEntry = d.recent.PushBack(m)
		d.cache[k] = m
	}
	m.users++
	d.recent.MoveToBack(m.recentEntry)
	if d.expire == nil {
		d.expire = time.AfterFunc(cacheTTL, d.forgetAll)
	} else {
		d.expire.Reset(cacheTTL)
	}
	return m, mine
}

// make makes a delta. After an error it is not known whether there is one.
func (d *deltaCache) make(ctx context.Context, m *cachedDelta, ref manifest.BlobRef, base manifest.Digest) error {
	old, err := d.store.Open(base)
	if err != nil {
		return err
	}
	defer old.Close()
	content, err := d.store.Open(ref.Digest)
	if err != nil {
		return err
	}
	defer content.Close()
	size, _ := d.store.Size(base)
	out := &spool{dir: d.dir, most: min(maxDelta, ref.Size-ref.Size/4)} // the content is sent instead of a larger delta
	m.form = formOf(ref.Size, size)
	if m.form == formDictionary {
		err = d.encodeWithDictionary(out, old, size, content, ref.Size)
	} else {
		if !await.Send(ctx, d.slots, struct{}{}) {
			m.form = formWhole
			return ctx.Err()
		}
		err = d.encodeCopies(out, contextReaderAt{ctx, old}, size, contextReaderAt{ctx, content}, ref.Size)
		<-d.slots
	}
	switch {
	case err == nil:
		m.data = out
		return nil
	case ctx.Err() != nil && !errors.Is(err, errTooLong): // the result is known in spite of the cancellation
		m.form = formWhole
	}
	return errors.Join(err, out.Close())
}

// readWhole is io.ReadAll for a blob of a known size.
func readWhole(r io.Reader, size int64) ([]byte, error) {
	b := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	_, err := b.ReadFrom(r)
	return b.Bytes(), err
}

func (d *deltaCache) encodeWithDictionary(out io.Writer, old io.Reader, oldSize int64, content io.Reader, size int64) error {
	base, err := readWhole(old, oldSize)
	if err != nil {
		return err
	}
	b, err := readWhole(content, size)
	if err != nil {
		return err
	}
	packed, err := d.codec.Against(base, b)
	if err == nil {
		_, err = out.Write(packed)
	}
	return err
}

func (d *deltaCache) encodeCopies(out io.Writer, old contextReaderAt, oldSize int64, content contextReaderAt, size int64) error {
	copies, found, err := blocks.Between(old, oldSize, content, size)
	if err != nil {
		return err
	}
	if !found {
		return errTooLong
	}
	return d.codec.PackTo(out, blocks.Delta(content, size, copies))
}

// finish wakes the waiting goroutines and frees space for the new delta. The cache
// remembers that a delta would be too long, but no other error.
func (d *deltaCache) finish(m *cachedDelta, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	close(m.done)
	d.count(m, 1)
	if err != nil && !errors.Is(err, errTooLong) || d.closed {
		d.forget(m)
	}
	for e := d.recent.Front(); e != nil && (d.memory > d.most.memory || d.disk > d.most.disk); {
		old := e.Value.(*cachedDelta)
		if e = e.Next(); old != m {
			d.forget(old)
		}
	}
}

// count adds or subtracts the size of a delta. mu is held.
func (d *deltaCache) count(m *cachedDelta, sign int64) {
	d.memory += sign * cacheEntryCost
	if m.data == nil {
		return
	}
	if m.data.file != nil {
		d.disk += sign * m.data.size
	} else {
		d.memory += sign * m.data.size
	}
}

// forget removes a finished delta from the cache. Its current users can still read it.
// mu is held.
func (d *deltaCache) forget(m *cachedDelta) {
	if !m.finished() {
		return
	}
	delete(d.cache, m.kin)
	d.recent.Remove(m.recentEntry)
	d.count(m, -1)
	m.dropped = true
	d.closeUnused(m)
}

// closeUnused closes a delta that is removed and has no users. mu is held.
func (d *deltaCache) closeUnused(m *cachedDelta) {
	if m.dropped && m.users == 0 && m.data != nil {
		_ = m.data.Close()
	}
}

// release ends the use of a delta, which may be nil.
func (d *deltaCache) release(m *cachedDelta) {
	if m == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	m.users--
	d.closeUnused(m)
}

func (d *deltaCache) forgetAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.retainers.Load() > 0 && !d.closed {
		d.expire.Reset(cacheTTL)
		return
	}
	for _, m := range d.cache {
		d.forget(m)
	}
	if len(d.cache) > 0 && !d.closed {
		d.expire.Reset(cacheTTL)
	}
}

// shutdown removes all deltas for good. No goroutine makes one any more.
func (d *deltaCache) shutdown() {
	d.mu.Lock()
	d.closed = true
	if d.expire != nil {
		d.expire.Stop()
	}
	d.mu.Unlock()
	d.forgetAll()
}

// contextReaderAt is a reader that fails when ctx has ended.
type contextReaderAt struct {
	ctx context.Context
	r   Reader
}

func (s contextReaderAt) ReadAt(b []byte, off int64) (int, error) {
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	return s.r.ReadAt(b, off)
}
