package tree

import (
	"sync"

	"github.com/gatesync/gatesync/manifest"
)

// FoundFiles keeps the found files of each tree's loop.State while a process opens its node again.
// A node with a restored data directory does that to rejoin, and would forget the newer files that it has seen.
// The zero value is ready. Only the open loop of a tree uses that tree's files.
type FoundFiles struct {
	mu    sync.Mutex
	trees map[string]map[manifest.Path]manifest.Entry // by the tree's directory
}

func (f *FoundFiles) in(dir string) map[manifest.Path]manifest.Entry {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.trees == nil {
		f.trees = map[string]map[manifest.Path]manifest.Entry{}
	}
	if f.trees[dir] == nil {
		f.trees[dir] = map[manifest.Path]manifest.Entry{}
	}
	return f.trees[dir]
}
