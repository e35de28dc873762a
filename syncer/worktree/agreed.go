package worktree

import (
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// AgreedIn passes the entries of a record file to each, and returns the identity of the directory that they describe.
// No process may have the file open.
func AgreedIn(file string, each func(manifest.Path, manifest.Entry)) (root vfs.RootIdentity, err error) {
	err = inRecords(file, func(t *Tree) error {
		loaded, err := t.records.load("")
		if err != nil {
			return err
		}
		for p, a := range loaded.state.Ancestors.All {
			each(p, a.Entry)
		}
		root = loaded.place.RootIdentity
		return nil
	})
	return root, err
}
