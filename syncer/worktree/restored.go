package worktree

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file recognizes a file server that comes back with a snapshot or a backup in the same
// directory. Its marker is valid, so its old files would count as edits and deletions.

// maxRecentFiles is how many of the last changed files are compared. A restore undoes these first.
const maxRecentFiles = 64

// isOutage reports whether an error says that a file server was away.
func isOutage(err error) bool {
	return slices.ContainsFunc([]error{vfs.ErrHung, unix.EIO, unix.ESTALE, unix.ETIMEDOUT, unix.ENOTCONN},
		func(cause error) bool { return errors.Is(err, cause) })
}

type recentFile struct {
	path manifest.Path
	loop.Ancestor
}

// wasRestored reports whether a file on a mount has gone back in time, although the cluster has not changed it.
func (t *Tree) wasRestored(root vfs.FS) (bool, error) {
	if t.cfg.Superseded == nil || vfs.GateOf(root) == nil {
		return false, nil
	}
	files, err := t.records.recentFiles()
	if err != nil {
		return false, err
	}
	for _, f := range files {
		if t.cfg.Superseded(f.path, f.Ancestor) {
			continue
		}
		if older, err := f.isOlderIn(root); older || err != nil {
			return older, err
		}
	}
	return false, nil
}

// isOlderIn reports whether the file is older than recorded, or is missing from a directory that was
// last changed before the file. A deletion would have changed the directory.
func (f recentFile) isOlderIn(root vfs.FS) (bool, error) {
	for p := f.path; ; p = p.Dir() {
		st, err := vfs.FreshStat(root, p)
		switch {
		case err == nil && p == f.path:
			return st.MTime < f.Stamp.MTime, nil
		case err == nil:
			return st.MTime < f.Stamp.CTime, nil
		case isOutage(err):
			return false, err
		case p == "" || !errors.Is(err, fs.ErrNotExist):
			return false, nil
		}
	}
}

// recentFiles returns the files that were changed last, the newest first.
func (r *records) recentFiles() (files []recentFile, err error) {
	trim := func() {
		slices.SortFunc(files, func(a, b recentFile) int { return cmp.Compare(b.Revision, a.Revision) })
		files = files[:min(len(files), maxRecentFiles)]
	}
	err = r.each(bucketAncestor, func(k, v []byte) error {
		a, err := decodeAncestor(v)
		if err == nil && a.Entry.Kind == manifest.File && a.Stamp.CTime != 0 {
			if files = append(files, recentFile{manifest.Path(k), a}); len(files) > 16*maxRecentFiles {
				trim()
			}
		}
		return err
	})
	trim()
	return files, err
}
