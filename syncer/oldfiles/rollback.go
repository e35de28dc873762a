package oldfiles

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// Beside a running gateway, old files are also how people roll a release back. That undoes one change, and a backup undoes
// all changes since it was made.

// writeSpread is how long after the proposal of its first file a program may write the last file of one change.
// A person who waits for a commit before the next edit needs longer.
const writeSpread = 25 * time.Millisecond

// besideRunningGateway lets the files of a verdict pass if they may be a rollback.
func (e evidence) besideRunningGateway(v Verdict) Verdict {
	undone := e.undoneAmong(v.Paths)
	mayContinue := len(undone) > 0 || len(e.returned) > 0 && (len(e.rewritten) > 0 || e.Writing)
	switch {
	case v.Awaits == RestOfArchive && len(undone) == 0, !mayContinue:
		v.Awaits = Nothing
	case v.Provenance == Restored && !e.isRollback(undone):
	case e.Writing:
		v.Awaits = RestOfCopy
	default:
		v.Awaits = RestOfRestore
	}

	if e.isRollback(undone) {
		return Verdict{Awaits: v.Awaits}
	}
	return v
}

// undoneAmong returns the traces of some paths that undo changes. Content from before the kept history undoes all kept ones.
func (e evidence) undoneAmong(paths map[manifest.Path]bool) []trace {
	undone := slices.Clone(e.undoing)
	isForgotten := e.mayBeForgotten()
	for _, t := range e.unknown {
		if t.undone = e.changes[t.path]; len(t.undone) > 0 && t.Older() && isForgotten(t) {
			undone = append(undone, t)
		}
	}
	return lists.Filter(undone, func(t trace) bool { return paths[t.path] })
}

// isRollback reports whether some traces undo at most one change, and nothing else shows a backup.
func (e evidence) isRollback(undone []trace) bool {
	if len(undone) == 0 {
		return true
	}
	if e.HoldsRestored || e.OtherTreeRestored || !isOneChange(undone) {
		return false
	}

	// An archive deletes nothing, so it leaves the files that were added after the change.
	newest := e.History[len(e.History)-1].Revision
	isNewest := slices.ContainsFunc(undone, func(t trace) bool { return t.undone[0].revision == newest })
	return isNewest || e.keptTimes() < many
}

// isOneChange reports whether some traces undo one revision, or several into which a node has divided one edit.
func isOneChange(undone []trace) bool {
	if slices.ContainsFunc(undone, func(t trace) bool { return len(t.undone) > 1 }) {
		return false
	}

	first := slices.MinFunc(undone, func(a, b trace) int { return cmp.Compare(a.undone[0].revision, b.undone[0].revision) }).undone[0]
	isSeparate := func(t trace) bool {
		c := t.undone[0]
		isSameEdit := c.editor != "" && c.editor == first.editor && t.editedAt() <= first.time+int64(writeSpread)
		return c.revision != first.revision && !isSameEdit
	}
	return !slices.ContainsFunc(undone, isSeparate)
}

// editedAt returns the latest time at which the edit that a trace undoes can have been made, by the clock of its node.
func (t trace) editedAt() int64 {
	c := t.undone[0]
	switch {
	case c.missingSince != 0 && c.after.Absent():
		return c.missingSince
	case c.after.Absent():
		return c.time - int64(time.Second) // a node proposes a deletion no sooner
	case c.isFromHere && t.Placed != 0:
		return min(t.Placed, c.time)
	}
	return c.time
}
