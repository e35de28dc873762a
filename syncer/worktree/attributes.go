package worktree

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// linkTarget returns the target of a symlink as it is replicated: relative, if it is the
// absolute path of something in the tree, because each node may have its tree elsewhere.
func (t *Tree) linkTarget(root vfs.FS, p manifest.Path, target string) string {
	if target = manifest.RelativeTarget(root.Path(), p, target); !filepath.IsAbs(target) {
		return target
	}
	resolved, err := filepath.EvalSymlinks(root.Path()) // the tree may be behind a link
	if err != nil {
		return target
	}
	return manifest.RelativeTarget(resolved, p, target)
}

// ownerAccess has the bits that the owner of a directory needs to change its entries.
const ownerAccess = 0o300

// writable runs a change of the directory that contains p. If the mode of that directory
// forbids the change, writable gives the daemon the permission for that moment. So a
// read-only directory can be filled after it was made.
func (a *applier) writable(p manifest.Path, change func() error) error {
	refused := change()
	if !errors.Is(refused, fs.ErrPermission) {
		return refused
	}
	dir := p.Dir()
	st, err := a.fs.Lstat(dir)
	if err != nil || dir == "" || st.Mode&ownerAccess == ownerAccess {
		return refused
	}
	a.t.dirsOpened.Add(1)
	defer a.t.dirsClosed.Add(1)
	a.journal.opened(dir, st.Mode)
	if a.fs.Chmod(dir, st, st.Mode|ownerAccess) != nil {
		return refused
	}
	return errors.Join(change(), a.fs.Chmod(dir, st, st.Mode))
}
