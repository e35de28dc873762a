package loop

import (
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// This file is about deletions that the guard has let pass, and that wait for a batch.

// judgeUnsentAgain judges deletions again that were not proposed yet, except for moves
// whose new path still has the content. Meanwhile a directory may have been moved and
// deleted, or a file may have become a directory. Only directories wait here for long,
// and they do not count.
//
// Between the batches of a long series there is no reason for that, unless something else has
// happened. Its time would grow with the square of their number.
func (l *Loop) judgeUnsentAgain() {
	if l.lane != 0 || l.deletions.flowing {
		return
	}
	for p := range l.removals.all() {
		was := l.view.Manifest.Entry(p)
		to, moved := l.deletions.moves.to[p]
		if was.IsLeaf() && (!moved || !l.stood(to.path, to.what)) {
			l.takeBack(p)
		}
	}
}

// judgeAgain takes back judged deletions that were not proposed yet. Without a quorum
// they would pass in small numbers and add up.
func (l *Loop) judgeAgain() {
	for p := range l.removals.all() {
		l.takeBack(p)
	}
}

// takeBack makes a judged deletion a candidate again.
func (l *Loop) takeBack(p manifest.Path) {
	if l.rulings[p] != Approve {
		l.removals.drop(p)
		l.deletions.candidates.add(p)
		l.deletions.moves.drop(p)
	}
}

// offered notes whether the last batch of small changes was full. What is left at the end of a
// series is judged again, also if no further event comes.
func (l *Loop) offered(full bool) {
	if l.deletions.flowing && l.lane == 0 {
		l.timers.add(l.now, "")
	}
	l.deletions.flowing = full
}

// isProgress reports whether an event says no more than that this node's proposals succeed.
func (l *Loop) isProgress(ev Event) bool {
	switch ev := ev.(type) {
	case Proposed:
		return ev.Err == nil && ev.Unchecked == "" && len(ev.Result.Refused) == 0
	case Committed:
		return !ev.Jump && !slices.ContainsFunc(ev.Commits, func(c manifest.Commit) bool { return c.ID.Node != l.cfg.Self || !l.ours(c) })
	case Tick:
		return true
	}
	return false
}
