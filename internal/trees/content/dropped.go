package content

import (
	"errors"
	"io/fs"
	"maps"
	"sync"

	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/manifest"
)

// Dropped knows which old versions of files this node no longer keeps, because its disk was
// nearly full. Nothing fetches them again for the history. Content that is needed for
// something else is fetched and kept as always. Safe for concurrent use.
type Dropped struct {
	path string

	mu    sync.Mutex
	sizes map[manifest.Digest]int64
}

// OpenDropped loads the list of versions that an earlier run has dropped.
func OpenDropped(path string) (*Dropped, error) {
	d := &Dropped{path: path, sizes: map[manifest.Digest]int64{}}
	var saved map[string]int64
	err := datadir.ReadJSON(path, &saved)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, datadir.ErrDamaged) {
		return d, nil // without it, old versions are fetched again where there is space
	}
	for name, size := range saved {
		if digest, err := manifest.ParseDigest(name); err == nil {
			d.sizes[digest] = size
		}
	}
	return d, err
}

func (d *Dropped) save() error {
	d.mu.Lock()
	saved := make(map[string]int64, len(d.sizes))
	for digest, size := range d.sizes {
		saved[digest.String()] = size
	}
	d.mu.Unlock()
	return datadir.WriteJSON(d.path, saved)
}

// Has reports whether a blob was dropped. A nil Dropped has none.
func (d *Dropped) Has(digest manifest.Digest) bool {
	if d == nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	_, ok := d.sizes[digest]
	return ok
}

func (d *Dropped) add(ref manifest.BlobRef) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sizes[ref.Digest] = ref.Size
}

// forget removes a blob from the dropped ones, because it is needed again.
func (d *Dropped) forget(digest manifest.Digest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.sizes, digest)
}

// keepOnly forgets dropped versions that are not in the history any more. It reports
// whether there were any.
func (d *Dropped) keepOnly(past map[manifest.Digest]oldVersion) (some bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := len(d.sizes)
	maps.DeleteFunc(d.sizes, func(digest manifest.Digest, _ int64) bool { _, ok := past[digest]; return !ok })
	return len(d.sizes) < before
}

// Count returns how many old versions are dropped, and their size.
func (d *Dropped) Count() (blobs int, bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, size := range d.sizes {
		bytes += size
	}
	return len(d.sizes), bytes
}
