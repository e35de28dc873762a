package loop

import "time"

// This file keeps the old files of a file server that has failed from counting as edits
// (docs/decisions/shared-directories.md, under "The standby copy").

const whyOutage = "it was on the file server after an outage, and no node saw who wrote it"

// watchGap describes the last time in which the directory may have changed unnoticed. A gap begins with
// the run, with a lasting loss of the root, and with news of a failure. The next complete scan ends it.
type watchGap struct {
	open   bool
	failed bool  // the log has reported a failure since the gap began; a node that returns does not undo that
	since  int64 // newest at the beginning of the gap

	newest int64     // the newest ctime of an ancestor, by the clock of the file server
	lostAt time.Time // when the root was lost last
}

func (g *watchGap) begin(at LocationChanged) {
	if !g.open {
		g.open, g.since, g.failed = true, g.newest, false
	}
	g.failed = g.failed || at.Failed
}

func (g *watchGap) agreed(a Ancestor) { g.newest = max(g.newest, a.Stamp.CTime) }

// isFromBackup reports whether a difference may be the old state of a file server that has failed.
// Only new content with a new time is certain to be an edit.
func (l *Loop) isFromBackup(w *work, f *pathFacts) bool {
	switch {
	case !w.inGap, w.evidence.here, !l.gap.failed && !l.location.MayHaveFailed:
		return false
	case !f.seen(), f.look.Ignored, f.ruling != 0, f.takenOver, l.root.joiner(), w.dirToPropose && f.committed.Entry.Absent():
		return false
	case f.note.Guard != "" && f.note.Entry.Same(f.disk):
		return false
	}
	return !f.disk.IsLeaf() || l.former(w, f.disk) || f.stamp.MTime < max(l.gap.since, f.committed.Entry.MTime)
}

// replaceBackup restores the committed entry. On a shared directory it waits first, because another node
// may have seen the write. A node that is not the steward keeps the work, because it may become the steward.
func (l *Loop) replaceBackup(w *work, s sides) {
	if !l.location.shared() || !l.keepLooking(w, visibilityTimeout) {
		l.follow(w, s, whyOutage)
	}
}
