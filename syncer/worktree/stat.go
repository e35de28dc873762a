package worktree

import (
	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// Unchanged reports whether the result of stat agrees with the ancestor.
func (t *Tree) Unchanged(st vfs.Stat, a loop.Ancestor) bool {
	mayLackMask := st.Kind == manifest.Dir && uint32(a.Entry.ACLMask)&0o070&^st.Mode != 0 // its stamp has no ctime
	return t.sameVersion(st, a) && t.keepsAccounts(st, a.Entry) && (!mayLackMask || t.hasUnknownModes())
}

// sameVersion is Unchanged without regard to the accounts.
func (t *Tree) sameVersion(st vfs.Stat, a loop.Ancestor) bool {
	if st.Kind != a.Entry.Kind {
		return false
	}
	switch st.Kind {
	case manifest.Dir:
		return t.modeOf(st, a.Entry) == a.Entry.Mode && dirStamp(st).SameVolume(a.Stamp)
	case manifest.File:
		return !a.Stamp.Racy && stampOf(st) == a.Stamp && t.modeOf(st, a.Entry) == a.Entry.Mode
	}
	return stampOf(st) == a.Stamp
}

// unchangedBut is Unchanged without regard to a racy stamp.
func (t *Tree) unchangedBut(st vfs.Stat, a loop.Ancestor) bool {
	a.Stamp.Racy = false
	return t.sameVersion(st, a)
}

// modeOf returns the replicated mode of a file on disk. If the file has exactly
// the mode of the ancestor, it keeps that mode, whatever the mask says. Otherwise
// nodes with different masks would change the mode back and forth for ever.
func (t *Tree) modeOf(st vfs.Stat, was manifest.Entry) uint32 {
	if st.Kind == manifest.Symlink {
		return 0o777
	}
	if t.hasUnknownModes() {
		return t.assumedMode(st, was)
	}
	mode := t.plainMode(st) & 0o777
	granted := mode &^ st.MaskOnly
	if st.Kind == was.Kind && (mode == was.Mode || granted == was.Mode ||
		granted == access.Narrow(was.Mode) && t.accounts.substitutes.mayNarrow(access.Group.Of(was))) {
		return was.Mode
	}
	return granted & t.cfg.ModeMask
}

// dirStamp is the stamp of a directory. It leaves out the times, because every
// change in the directory changes them.
func dirStamp(st vfs.Stat) loop.Stamp { return loop.Stamp{Ino: st.Ino, Volume: st.Volume} }

func stampOf(st vfs.Stat) loop.Stamp {
	return loop.Stamp{Ino: st.Ino, Size: st.Size, MTime: st.MTime, CTime: st.CTime, Volume: st.Volume}
}
