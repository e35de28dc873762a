package worktree

import (
	"errors"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// readOnlyPart returns the highest place on the way to a path that the kernel calls read-only, or else the tree's directory.
// The list of mounts would not do, because vfs.MountOf leaves out a directory that is bound onto itself, as by ReadOnlyPaths=.
func readOnlyPart(root string, p manifest.Path) string {
	part := root
	for ; p != ""; p = p.Dir() {
		if place := filepath.Join(root, string(p)); isReadOnly(place) {
			part = place
		}
	}

	if isReadOnly(root) {
		return root
	}
	return part
}

func isReadOnly(place string) bool {
	var st unix.Statfs_t
	return unix.Statfs(place, &st) == nil && st.Flags&unix.ST_RDONLY != 0
}

// ReadOnly reports whether the root is lost because its file system is read-only for the daemon.
func (k *rootKeeper) ReadOnly() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lost != "" && errors.Is(k.cause, unix.EROFS)
}
