package relocate

import (
	"path/filepath"

	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// Resolve follows the symbolic links of a path as far as it exists on local file systems. It touches
// no other mount, so it cannot hang.
func Resolve(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	resolved, _ := mounttable.Resolve(path)
	return resolved
}

// resolveParent is Resolve for all but the last element.
func resolveParent(path string) string {
	return filepath.Join(Resolve(filepath.Dir(path)), filepath.Base(path))
}

// mountPoint returns where the file system of a resolved path is mounted, or "" if that is unknown.
func mountPoint(path string) string {
	m, _ := vfs.MountOf(path)
	return m.Point
}

// mountID identifies the mount at a resolved path. It is 0 unless the path is a mount point.
func mountID(path string) int {
	if m, err := vfs.MountOf(path); err == nil && m.Point == path {
		return m.ID
	}
	return 0
}

// Source returns the directory to which a path leads through links and a bind mount. A switch hook gets it
// when the tree goes back there.
func Source(path string) string { return bindSource(Resolve(path)) }

// bindSource returns another path of the directory that is mounted at a path, or that path if there is none.
func bindSource(path string) string {
	at, err := vfs.MountOf(path)
	if err != nil || at.Point != path {
		return path
	}
	for _, m := range mounttable.All() {
		if m.Point == path || m.Major != at.Major || m.Minor != at.Minor {
			continue
		}
		if rel, err := filepath.Rel(m.Root, at.Root); err == nil && filepath.IsLocal(rel) {
			source := filepath.Join(m.Point, rel)
			if visible, err := vfs.MountOf(source); err == nil && visible.ID == m.ID {
				return source
			}
		}
	}
	return path
}
