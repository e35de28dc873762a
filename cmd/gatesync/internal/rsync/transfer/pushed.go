package transfer

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// inheritPushes takes over the records of pushes, as older releases made them for the same command line. Those belong
// to the absolute destination, or to a directory directly in it.
func (r *receiver) inheritPushes(destination string, entries []*Entry) error {
	roots := []string{""}
	for _, e := range entries {
		if e.IsDir() && entries[0].Path != "" && !strings.Contains(e.Path, "/") {
			roots = append(roots, e.Path)
		}
	}
	tree := "tree"
	if r.host.key != nil {
		tree = r.host.key.tree.Name
	}
	for _, root := range roots {
		dir := filepath.Join(destination, root)
		data := r.host.DataDir(dir)
		file := filepath.Join(data, "trees", tree, "records")
		if _, err := os.Stat(file); err != nil || data == "" {
			continue
		}
		was, err := worktree.AgreedIn(file, func(p manifest.Path, e manifest.Entry) {
			path := join(root, string(p))
			if e.Kind == manifest.File {
				r.remember(path, brought{Sum: sum(e.Digest[:sumSize])})
			} else if e.Kind == manifest.Symlink {
				r.remember(path, brought{Sum: linkSum(e.Target)})
			}
		})
		if err == nil && !r.FreshRoot && looksUnmounted(realpath.Of(dir), was.FileSystem) { // a copy works without the records
			return errNotMounted(dir, "another file system")
		}
	}
	return nil
}

// looksUnmounted reports whether a real directory has left its file system, and is empty or missing.
// The records of a push do not have the mount point.
func looksUnmounted(dir, fileSystem string) bool {
	entries, err := os.ReadDir(dir)
	if len(entries) > 0 || fileSystem == "" || mountPointOf(dir) == dir {
		return false
	}
	for ; errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir); _, err = os.Stat(dir) {
		dir = filepath.Dir(dir)
	}
	now, err := vfs.IdentityAt(dir)
	return err == nil && now.FileSystem != fileSystem
}
