package worktree

import (
	"github.com/gatesync/gatesync/internal/policy/reserve"
	"github.com/gatesync/gatesync/vfs"
)

// reserveOn returns how many bytes stay free on the volume of a root.
func (t *Tree) reserveOn(root vfs.FS) int64 {
	return reserve.OfTree(t.cfg.Reserve, root.Capabilities().Size)
}
