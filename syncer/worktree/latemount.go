package worktree

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/syncer/product"
)

// This file recognizes a mount that is missing. What its mount point shows meanwhile may look like a new installation.

// mountPointOf returns where the file system of a path is mounted, or "" for the machine's root.
func mountPointOf(path string) string {
	resolved, _ := mounttable.Resolve(path)
	m, err := vfs.MountOf(resolved)
	if err != nil || m.Point == "/" {
		return ""
	}
	return m.Point
}

// lacksMount reports whether a path still leads through a mount point, and nothing is mounted there.
func lacksMount(path, point string) bool {
	if point == "" {
		return false
	}
	if m, err := vfs.MountOf(point); err != nil || m.Point == point {
		return false
	}

	resolved, _ := mounttable.Resolve(path)
	return realpath.Within(resolved, point)
}

// checkMounts returns an error while the mount of the root is missing, or the one by which its product was recognized.
func (k *rootKeeper) checkMounts() error {
	w, saved := &k.install, k.savedPlace()
	if lacksMount(w.Path, saved.MountPoint) && !k.hasRootOrCopy() {
		cause := ErrNoMarker
		if !product.Exists(w.Path) {
			cause = vfs.ErrRootMissing
		}
		return fmt.Errorf("%w. Nothing is mounted at %s", cause, saved.MountPoint)
	}

	if lacksMount(filepath.Dir(w.MainPath), saved.ProductMount) && k.checkProduct(nil) != nil {
		return fmt.Errorf("a part of the gateway's directory is missing, because nothing is mounted at %s", saved.ProductMount)
	}
	return nil
}

// hasRootOrCopy reports whether the path has the recorded directory, or a copy of it with its marker file.
// An operator who gives up a mount makes such a copy.
func (k *rootKeeper) hasRootOrCopy() bool {
	dir, err := vfs.OpenRoot(k.install.Path, vfs.Options{ReadOnly: true})
	if err != nil {
		return false
	}
	defer func() { _ = dir.Close() }() // it was only read

	here, err := dir.Identity()
	if err != nil {
		return false
	}
	saved := k.savedPlace()
	if saved.Same(here) {
		return true
	}

	var m Marker
	content, err := dir.ReadMarker()
	isMarked := err == nil && json.Unmarshal(content, &m) == nil && m.Made == saved.Marker
	return isMarked && m.DiffersFrom(here.MarkerDir)
}

// LacksMount reports whether the root waits for a mount. Only an operator may have it filled then.
func (t *Tree) LacksMount() bool { return t.root.checkMounts() != nil }

// prepareClusterWins reports whether the root may get the cluster's files at this start, whatever it has. It makes a missing one.
func (t *Tree) prepareClusterWins() bool {
	if !t.cfg.ClusterWins || t.LacksMount() {
		return false
	}

	if makeRoot := t.cfg.Reinstalls.MakeRoot; makeRoot != nil {
		if err := makeRoot(); err != nil && !errors.Is(err, fs.ErrExist) {
			t.logger.Warn("cannot make the tree's directory", "err", err) // the root is then reported as lost
		}
	}
	return true
}
