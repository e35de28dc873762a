package worktree

import (
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// This file recognizes a whole product that an operator has kept and put back, to roll a release back.

// isKeptProduct reports whether the path leads into such a product, whose files would be lost if it were filled.
// An upgrade and its way back change the version. A reinstall, and an update on a copy, bring a new directory.
func (k *rootKeeper) isKeptProduct() bool {
	w, saved := &k.install, k.savedPlace()
	if w.Path == "" || w.Deploying() || k.checkProduct(nil) == nil || !w.dir.HasVersionOf(saved.Product) {
		return false
	}

	dir, err := vfs.OpenRoot(w.Path, vfs.Options{ReadOnly: true})
	if err != nil {
		return false
	}
	defer func() { _ = dir.Close() }() // it was only read

	here, err := dir.Identity()
	if err != nil || !saved.Other(here) {
		return false
	}
	m, err := k.inspect(dir)
	wasRoot := err == nil && m.Made != saved.Marker
	isOlder := here.Born != 0 && here.Born < saved.Born
	return (wasRoot || isOlder) && k.existedAtLastUse(dir, here) && k.hasOtherFiles(dir)
}

// hasOtherFiles reports whether a directory differs from the records, by the names, sizes and times of its files.
func (t *Tree) hasOtherFiles(dir vfs.FS) bool {
	recorded := map[manifest.Path]vfs.Stat{}
	err := t.records.each(bucketAncestor, func(path, encoded []byte) error {
		a, err := decodeAncestor(encoded)
		if a.Entry.IsLeaf() {
			recorded[manifest.Path(path)] = vfs.Stat{Size: a.Entry.Size, MTime: a.Stamp.MTime}
		}
		return err
	})
	return err != nil || !t.takeEqualFiles(dir, "", recorded) || len(recorded) > 0
}

// takeEqualFiles removes the files below a folder from the recorded ones, and reports whether all of them were there and equal.
func (t *Tree) takeEqualFiles(dir vfs.FS, folder manifest.Path, recorded map[manifest.Path]vfs.Stat) bool {
	entries, err := dir.ReadKinds(folder)
	if err != nil {
		return false
	}

	for _, e := range entries {
		p := folder.Join(e.Name)
		st, err := dir.Lstat(p)
		if err != nil {
			return false
		}

		isDir := st.Kind == manifest.Dir
		switch was, known := recorded[p]; {
		case t.cfg.Ignore.Match(p, isDir):
		case isDir:
			if !t.takeEqualFiles(dir, p, recorded) {
				return false
			}
		case !known || was.Size != st.Size || was.MTime != st.MTime:
			return false
		}
		delete(recorded, p)
	}
	return true
}
