package worktree

import (
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// sharedAt reports whether other machines write to a path of the root.
func (t *Tree) sharedAt(root vfs.FS, p manifest.Path) bool {
	return t.hooks.Shared() && root.Capabilities().Submounts.Shares(p)
}

// mayWrite returns an error if this node must not change a path now. Only shared paths are left to the steward.
func (a *applier) mayWrite(p manifest.Path) error {
	if !a.fs.Capabilities().Submounts.Shares(p) && a.t.hooks.Shared() {
		return nil
	}
	return a.t.hooks.MayWrite()
}
