package loop

import (
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/outbox"
)

// This file proposes the units of the outbox. A batch gets all queued edits of a unit, and only when no further one is on its way.

// declare makes one unit of the works of some paths. It ends after a while, because a part of it may never be ready.
func (l *Loop) declare(paths []manifest.Path) {
	paths = lists.Filter(paths, func(p manifest.Path) bool { return l.works.byPath[p] != nil && !l.firstImport.has(p) })
	if len(paths) < 2 || l.firstImport.open {
		return
	}

	deadline := l.now.Add(maxSeriesWaits * l.cfg.Burst)
	l.outbox.Declare(paths, deadline)
	l.timers.add(deadline, "")
}

// declareLink makes one unit of a link and the deletions in the folder that it has replaced.
func (l *Loop) declareLink(w *work, s sides) {
	replacesFolder := s.disk.Kind == manifest.Symlink && s.committed.Entry.IsDir()
	if !replacesFolder || l.location.sharedAt(w.path) || l.outbox.UnitOf(w.path) != nil {
		return
	}

	paths := []manifest.Path{w.path}
	for below := range l.works.under(w.path) {
		paths = append(paths, below.path)
	}
	l.declare(paths)
}

// lacksUnit keeps a queued path for the batch that takes its whole unit.
func lacksUnit(f waitFacts) (wait, bool) {
	u := f.outbox.UnitOf(f.w.path)
	if u == nil || u == f.unit {
		return wait{}, false
	}
	return wait{on: u.Awaited}, true
}

// missesDeletion keeps a judged new file back until a decision has seen each deletion that may belong to it.
func missesDeletion(f waitFacts) (wait, bool) {
	e := f.outbox.Edit(f.w.path)
	if e == nil || !e.Step.Sends() || !f.view.Manifest.Entry(f.w.path).Absent() {
		return wait{}, false
	}

	by := e.DecidedAt.Add(f.cfg.Settle)
	if unread := f.unjudged.unread; len(unread) > 0 && !unread[0].at.After(by) {
		return wait{on: unread[0].path}, true
	}

	unseen := f.outbox.FirstUnseen(by)
	return wait{on: unseen}, unseen != ""
}

// noteUnreadWhole records a hint at an artifact that this node has had, because the next look may miss it.
// It must be called before the hint changes the state of the work.
func (l *Loop) noteUnreadWhole(p manifest.Path) {
	if l.cfg.WholeOf == nil || l.location.sharedAt(p) {
		return
	}

	agreed, _ := l.anc.Get(p)
	w := l.works.get(p)
	isProposed := w != nil && w.state == proposed
	if (agreed.Entry.IsLeaf() || isProposed) && !l.isUnreadWhole(p) {
		l.unjudged.unread.add(l.now, p)
	}
}

// endMissing takes a file off the list of missing ones. After a look that could not read it, the next one may miss it again.
func (l *Loop) endMissing(p manifest.Path, obs Observation) {
	e := l.outbox.Edit(p)
	if e != nil && !e.MissingSince.IsZero() && obs.Result != Seen {
		l.unjudged.unread.add(e.MissingSince, p)
	}
	l.outbox.EndMissing(p)
}

// isUnreadWhole reports whether only a look can tell that an artifact is still there.
// A busy file is there, and a proposal behind a rollout must not delay the correction of that rollout.
func (l *Loop) isUnreadWhole(p manifest.Path) bool {
	w, e := l.works.byPath[p], l.outbox.Edit(p)
	isListedAsMissing := e != nil && !e.MissingSince.IsZero()
	if w == nil || isListedAsMissing {
		return false
	}

	awaitsLook := (w.state == lookDue || w.state == looking) && !w.stuck()
	awaitsAnswer := w.state == proposed && w.again && l.view.Rollout == nil
	return (awaitsLook || awaitsAnswer) && l.cfg.WholeOf(p, l.view.Manifest).Path == p
}

// reviewUnreadWholes makes the first of them one that still awaits its look.
func (l *Loop) reviewUnreadWholes() {
	unread := &l.unjudged.unread
	for len(*unread) > 0 && !l.isUnreadWhole((*unread)[0].path) {
		unread.pop()
	}
}

// isComing reports whether an edit of a unit is on its way to a queue. A declared unit does not wait for a busy file.
func (l *Loop) isComing(p manifest.Path, u *outbox.Unit) bool {
	w := l.works.byPath[p]
	if l.outbox.UnitOf(p) != u || u.IsDeclared() && w.stuck() && !w.proposal.failed {
		return false
	}

	awaitsLook := w.state == lookDue || w.state == looking
	awaitsOther := w.state == waiting && w.step == nil
	mayReturn := w.state == proposed && !u.IsDeclared() // its proposal may fail
	return awaitsLook || awaitsOther || mayReturn || l.proposals.parked.has(p) || l.deletions.candidates.has(p)
}

// isWhole reports whether a unit waits for none of its edits. It first asks the one for which it has last waited.
func (l *Loop) isWhole(u *outbox.Unit) bool {
	if u.IsOutdated || l.isComing(u.Awaited, u) {
		return false
	}

	paths := l.outbox.Paths(u)
	u.Awaited = ""
	for _, p := range slices.Backward(paths) { // the last path is usually the last to be read
		if l.isComing(p, u) {
			u.Awaited = p
			return false
		}
	}
	return slices.ContainsFunc(paths, l.proposals.has)
}

// loneUnits proposes the units that need a batch of their own, because the check will refuse them or they have a big file.
func (bb *batchBuilder) loneUnits() {
	l := bb.l
	for _, u := range l.outbox.Units(l.now) {
		if !l.isWhole(u) || !u.IsAlone && !slices.ContainsFunc(l.outbox.Paths(u), l.proposals.big.has) {
			continue
		}

		var b batch
		if bb.takeUnit(u, &b) {
			l.send(b)
		}
	}
}

// units adds the other whole units to b, until that is full.
func (bb *batchBuilder) units(b *batch, bounds Config) {
	l := bb.l
	for _, u := range l.outbox.Units(l.now) {
		if !b.full(bounds) && !u.IsAlone && l.isWhole(u) {
			bb.takeUnit(u, b)
		}
	}
}

// takeUnit adds the queued edits of a unit to b, and reports whether it does. If one of them must wait, it adds none.
// Only a unit that no changeset can hold is divided.
func (bb *batchBuilder) takeUnit(u *outbox.Unit, b *batch) bool {
	l, q := bb.l, &bb.l.proposals
	paths := lists.Filter(l.outbox.Paths(u), q.has)
	before := len(b.changes)
	own := batchBuilder{l: l, unit: u}

	for _, p := range slices.Concat(lists.Filter(paths, q.hasContent), lists.Filter(paths, q.links.has)) {
		if !b.hasLargestFolder(l.cfg) {
			own.directories(p, b)
			own.take(p, b)
		}
	}
	for _, p := range slices.Backward(lists.Filter(paths, q.removals.has)) {
		if !b.hasLargestFolder(l.cfg) {
			own.removal(p, b)
		}
	}
	own.replaceDirs(b)

	isLeft := func(p manifest.Path) bool { return !b.in.has(p) && (q.has(p) || l.isComing(p, u) || u.IsOutdated) }
	if left, isPart := lists.Find(paths, isLeft); isPart && !b.hasLargestFolder(l.cfg) {
		u.Awaited = left
		b.truncate(before)
	}
	return len(b.changes) > before
}

// truncate takes the changes after the first n out of b.
func (b *batch) truncate(n int) {
	for _, c := range b.changes[n:] {
		b.in.drop(c.Path)
		b.bytes -= logBytes(c)
		b.content -= c.New.Size
	}
	b.changes = b.changes[:n]
}
