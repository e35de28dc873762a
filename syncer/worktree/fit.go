package worktree

import (
	"cmp"
	"fmt"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// UnfitError says why a tree cannot take an entry.
type UnfitError struct {
	Tree string
	Path manifest.Path
	Why  string
}

func (e *UnfitError) Error() string {
	return fmt.Sprintf("%s cannot be in tree %s: it %s", e.Path, e.Tree, e.Why)
}

const (
	defaultFileMode = 0o644
	defaultDirMode  = 0o755
)

// Fit changes an entry that did not come from this tree's disk into what a look
// at the disk would return. It applies the same rules for modes, symlinks and
// ignored paths. Mode 0 means the usual mode. If the tree cannot take the entry,
// or a deleted path is ignored, the error is an *UnfitError.
func (t *Tree) Fit(p manifest.Path, e manifest.Entry) (manifest.Entry, error) {
	return t.fit(t.cfg.Ignore, p, e)
}

// FitOverUnpacked is Fit that also accepts a path in the folder of a WAR, because the same change may delete that WAR.
func (t *Tree) FitOverUnpacked(p manifest.Path, e manifest.Entry) (manifest.Entry, error) {
	return t.fit(t.cfg.Ignore.Unpacked(nil), p, e)
}

func (t *Tree) fit(ignore *manifest.Ignore, p manifest.Path, e manifest.Entry) (manifest.Entry, error) {
	unfit := func(why string) (manifest.Entry, error) {
		return manifest.Entry{}, &UnfitError{Tree: t.cfg.Tree, Path: p, Why: why}
	}
	if ignore.Match(p, e.IsDir()) {
		return unfit("is ignored here (see the tree's preset and ignore globs)")
	}
	owner, group := e.Accounts()
	switch e.Kind {
	case 0:
		return manifest.Entry{}, nil
	case manifest.File:
		if e.Size > manifest.MaxSize {
			return unfit(fmt.Sprintf("has %d bytes, and the limit for a file is 1 TiB", e.Size))
		}
		e.Mode, e.Target = t.fitMode(e.Mode, defaultFileMode), ""
	case manifest.Dir:
		e = manifest.Entry{Kind: manifest.Dir, Mode: t.fitMode(e.Mode, defaultDirMode), MTime: e.MTime}
	case manifest.Symlink:
		target, err := t.fitLink(p, e)
		if err != nil {
			return unfit(err.Error())
		}
		e.Mode, e.Target, e.Size, e.Digest = 0o777, target, int64(len(target)), manifest.DigestOf([]byte(target))
	default:
		return unfit("is of an unknown " + e.Kind.String())
	}
	if t.AccessPolicy().Supported {
		e = e.WithAccounts(owner, group)
	}
	if err := e.Validate(); err != nil {
		return unfit("is malformed: " + err.Error())
	}
	return e, nil
}

// Ignores reports whether the rules of the tree leave out a path. It may be called from any
// goroutine.
func (t *Tree) Ignores(p manifest.Path, isDir bool) bool { return t.cfg.Ignore.Match(p, isDir) }

// HasDir reports whether the disk is known to have a directory at p. It may be called from any goroutine.
func (t *Tree) HasDir(p manifest.Path) bool {
	var st vfs.Stat
	err := t.root.use(func(root vfs.FS) (err error) { st, err = root.Lstat(p); return err })
	return err == nil && st.Kind == manifest.Dir
}

func (t *Tree) fitMode(mode, usual uint32) uint32 {
	mode = cmp.Or(mode, usual)
	return mode & t.cfg.ModeMask & 0o777
}
