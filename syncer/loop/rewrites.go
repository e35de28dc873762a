package loop

import (
	"maps"
	"slices"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file keeps a file that was written here after another node had deleted it, and before that deletion
// arrived. A write of the same bytes makes no revision, so only its time shows which came last.

// rewrites has the times at which files were written again with the content of their ancestors, in Unix nanoseconds.
type rewrites map[manifest.Path]int64

// newRewrites returns the writes of earlier runs, unless their edits are not proposed either.
func newRewrites(cfg Config, st State) rewrites {
	r := rewrites{}
	if !cfg.ClusterWins && !st.Joiner && !st.Closed {
		maps.Copy(r, st.Rewritten)
	}
	return r
}

// writtenAgain returns when a program has written the file that the last look found, or 0 if it is still that of the
// ancestor. Without a file event only a new mtime counts, because a restored backup has new inodes, too.
// On a mount both are needed, because the steward may have replaced what the event was about.
func writtenAgain(w *work, s sides, shared bool) int64 {
	was, is := s.ancestor.Stamp, s.stamp
	switch {
	case !s.disk.IsLeaf(), was.CTime == 0, is.Ino == was.Ino && is.MTime == was.MTime && (!w.written || is.CTime == was.CTime):
	case is.Ino == was.Ino && artifact.IsOffer(was.MTime, is.MTime): // a node has only shown the file to its gateway again
	case w.evidence.here && !shared:
		return is.CTime
	case (w.evidence.here || !shared) && s.disk.Kind == manifest.File && is.MTime != was.MTime:
		return min(is.MTime, is.CTime)
	}
	return 0
}

// deletionTime returns when the author of a commit deleted a file. If the commit does not say it, it is the latest possible time.
func (l *Loop) deletionTime(c manifest.Commit, ch manifest.Committed) int64 {
	at := c.Time
	if ch.MissingSince != 0 {
		at = ch.MissingSince
	} else if c.Origin.Kind != manifest.FromAPI {
		at -= int64(l.cfg.Settle)
	}
	return at - max(0, c.Time-l.now.UnixNano()) // the author's clock is ahead by at least that
}

// outlivesDeletion reports whether the file at a deleted path was written after that deletion.
func (l *Loop) outlivesDeletion(w *work, f *pathFacts) bool {
	if !f.committed.Entry.Absent() || len(w.news.chain) == 0 || !f.disk.SameContent(f.ancestor.Entry) {
		return false
	}
	if f.ruling != 0 || f.pathEdits != manifest.EditsOffered || l.root.phase != member || l.replacedAbove(w.path) {
		return false
	}
	last := w.news.chain[len(w.news.chain)-1]
	written := l.rewrites[w.path]
	if len(w.news.chain) == 1 && f.note.Guard == "" || w.evidence.here { // otherwise a step may have written it just before a crash
		written = max(written, writtenAgain(w, f.sides, l.location.sharedAt(w.path)))
	}
	isDeletedElsewhere := last.deleted > 0 && !last.own && last.back == 0
	return isDeletedElsewhere && written > last.deleted && !l.mayBeOfHeldRestore(written)
}

// mayBeOfHeldRestore reports whether a write has come before the hold of a restored backup.
// A restore also writes the unchanged files again, which must not undo their deletion.
func (l *Loop) mayBeOfHeldRestore(written int64) bool {
	isHeldSince := func(p manifest.Path) bool { return l.notes.at(p).Time >= written }
	return slices.ContainsFunc(l.noteSum().byGuard[GuardRestored], isHeldSince)
}

// offerAgain accepts the deletion of a path, so that its file is a new one.
func (l *Loop) offerAgain(w *work) {
	l.agree(w, Ancestor{}, false)
	w.news.pending = 0
	w.witnessed()
	l.lookNow(w)
}
