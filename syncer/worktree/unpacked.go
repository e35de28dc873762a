package worktree

import (
	"slices"
	"sync"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/vfs"
)

// unpackedDirs distinguishes the directories that Tomcat has unpacked from a WAR beside them from
// those that an operator has deployed. Safe for concurrent use.
type unpackedDirs struct {
	root *rootKeeper
	mu   sync.Mutex
	seen map[manifest.Path]bool // unpacked, and not known to be gone
}

// has reports whether Tomcat has unpacked dir (manifest.UnpackedSigns). A directory stays
// an unpacked one until it is gone, because Tomcat needs a moment to remove it after its WAR,
// and removes its note of the WAR among the first files.
func (u *unpackedDirs) has(dir manifest.Path) bool {
	g, done, err := u.root.Borrow()
	if err != nil {
		return false // nothing is done in a tree without a root
	}
	defer done()
	unpacked := slices.ContainsFunc(manifest.UnpackedSigns(dir), func(p manifest.Path) bool { return exists(g.FS, p) })
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case unpacked:
		u.seen[dir] = true
	case u.seen[dir] && !exists(g.FS, dir):
		delete(u.seen, dir)
	}
	return u.seen[dir]
}

func exists(root vfs.FS, p manifest.Path) bool {
	_, err := root.Lstat(p)
	return err == nil
}
