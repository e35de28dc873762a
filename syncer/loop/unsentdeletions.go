package loop

import (
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// unsentDeletions are deletions that the guard has let pass, and that wait for a batch. A large folder
// takes hundreds of batches, so the work before a batch must not grow with their number.
type unsentDeletions struct {
	counted pathSet // files that have passed as deletions, and not as moves
	sure    bool    // nothing has happened since but commits of full batches

	// needsParked is set if they have passed only together with new files that are parked behind them.
	needsParked bool
}

// judgeUnsentAgain judges the deletions that count again, before they are proposed. Meanwhile a
// directory may have been moved and deleted, or a file may have become a directory.
func (l *Loop) judgeUnsentAgain() {
	u := &l.deletions.unsent
	if !l.proposals.laneFree(l.view.Last()) || u.sure || len(u.counted) == 0 {
		return
	}
	if l.proposals.removals.len() > 0 {
		l.reviewMissing()
		if l.now.Before(l.unjudged.editsUntil) {
			return
		}
	}
	for p := range u.counted {
		if l.proposals.removals.has(p) {
			l.takeBack(p)
		}
	}
	u.counted = pathSet{}
}

// stillPasses reports whether a judged deletion may be proposed. If it was a move whose new path
// has lost the content, it is judged again at once. Directories do not count.
func (l *Loop) stillPasses(p manifest.Path) bool {
	to, moved := l.deletions.moves.to[p]
	switch {
	case moved && netEffect{l}.has(to), l.deletions.unsent.counted.has(p),
		l.rulings[p] == Approve, !l.view.Manifest.Entry(p).IsLeaf():
		return true
	}
	l.takeBack(p)
	l.timers.add(l.now, "")
	return false
}

// judgeAgain takes back judged deletions that were not proposed yet. Without a quorum
// they would pass in small numbers and add up.
func (l *Loop) judgeAgain() {
	for p := range l.proposals.removals.all() {
		l.takeBack(p)
	}
}

// judgeWaitingAgain adds the deletions that wait for their gateway or a successor to the series. So a slow accident is held whole.
func (l *Loop) judgeWaitingAgain() {
	for _, p := range l.deletionsOnTrial() {
		if w := l.works.get(p); w.state == waiting && l.outbox.Edit(p).Successor == "" {
			l.enter(w, known)
			l.deletions.addAgain(p, l.now)
		}
	}
}

// takeBack makes a judged deletion a candidate again.
func (l *Loop) takeBack(p manifest.Path) {
	if l.rulings[p] != Approve {
		l.proposals.removals.drop(p)
		l.deletions.candidates.add(p)
		l.deletions.moves.drop(p)
		l.awaitJudgementAgain(l.works.get(p))
	}
}

// invalidateJudgement makes the guard judge unsent deletions again, unless the event only continues
// a series of full batches.
func (l *Loop) invalidateJudgement(ev Event) {
	u := &l.deletions.unsent
	u.sure = u.sure && l.proposals.lane.full && l.location.isProgress(ev)
}

// isProgress reports whether an event says no more than that this node's proposals succeed.
func (loc *location) isProgress(ev Event) bool {
	switch ev := ev.(type) {
	case Proposed:
		return ev.Err == nil && !ev.isRefused() && len(ev.Result.Refused) == 0
	case Committed:
		return !ev.Jump && !slices.ContainsFunc(ev.Commits, func(c manifest.Commit) bool { return c.ID.Node != loc.self || !loc.ours(c) })
	case Tick:
		return true
	}
	return false
}
