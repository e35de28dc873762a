package datadir

import (
	"errors"
	"io/fs"
	"os"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
)

// DetachedPath is a file that exists while the records of a tree describe a directory that the node has given up.
func (d Dir) DetachedPath(tree string) string { return d.Path("trees", tree+".detached") }

// Detach notes that a tree was removed or got another path. When the tree is opened next, it forgets what it
// knew about its directory, so that a missing file is no deletion. A daemon may be running.
func (d Dir) Detach(tree string) error {
	if _, err := os.Lstat(d.Records(tree)); errors.Is(err, fs.ErrNotExist) || d.Detached(tree) {
		return nil
	}
	return atomicfile.Replace(d.DetachedPath(tree), nil, 0o644, nil)
}

// Detached reports whether Detach was called since the tree was last opened.
func (d Dir) Detached(tree string) bool {
	_, err := os.Lstat(d.DetachedPath(tree))
	return err == nil
}
