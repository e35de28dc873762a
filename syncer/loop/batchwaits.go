package loop

import (
	"maps"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
)

// This file has the reasons that keep related edits in one batch, so that a gateway on another node never sees half of them.
// A link waits for its target, and a deletion for what replaces the file. deletionwaits.go has the changes that wait for deletions.

// newDirs has the directories that were found less than Config.Settle ago.
type newDirs struct {
	settle time.Duration
	timers *timerHeap

	found map[manifest.Path]time.Time
	swept time.Time // when those were dropped that are not new any more
}

func noNewDirs(settle time.Duration, timers *timerHeap) newDirs {
	return newDirs{settle: settle, timers: timers, found: map[manifest.Path]time.Time{}}
}

// add notes a new directory, which may be listed only in part yet.
func (d *newDirs) add(p manifest.Path, now time.Time) {
	if now.Sub(d.swept) >= d.settle {
		d.swept = now
		maps.DeleteFunc(d.found, func(_ manifest.Path, at time.Time) bool { return now.Sub(at) >= d.settle })
	}
	d.found[p] = now
	d.timers.add(now.Add(d.settle), "")
}

// hasTargetOf reports whether a link leads into a new directory.
func (d *newDirs) hasTargetOf(p manifest.Path, target string, now time.Time) bool {
	for dir := manifest.LeadsTo(p, target); dir != ""; dir = dir.Dir() {
		if at, ok := d.found[dir]; ok && now.Before(at.Add(d.settle)) {
			return true
		}
	}
	return false
}

// leadsToUnproposed keeps a link behind its target, because a link switches releases and certificates.
func leadsToUnproposed(f waitFacts) (wait, bool) {
	if f.w.obs.Entry.Kind != manifest.Symlink {
		return wait{}, false
	}
	p, target := f.w.path, f.w.obs.Entry.LinkTarget()
	isIncomplete := f.newDirs.hasTargetOf(p, target, f.now) || f.works.linkTargetHas(p, target, f.isUnproposed)
	return wait{on: manifest.LeadsTo(p, target)}, isIncomplete && f.proposals.links.has(p)
}

// recheckLinkTarget looks again at the busy files to which a new link leads. The link does not wait for a stuck file,
// and a slow copy that has just ended would still count as one.
func (l *Loop) recheckLinkTarget(link *work) {
	if agreed, _ := l.anc.Get(link.path); agreed.Entry.Same(link.obs.Entry) {
		return
	}
	for w := range l.works.inLinkTarget(link.path, link.obs.Entry.LinkTarget()) {
		l.recheck(w)
	}
}

// isUnproposed reports whether a file is on its way to the log, and is not in the batch.
func (f waitFacts) isUnproposed(w *work) bool {
	if f.inBatch.has(w.path) || w.stuck() || w.obs.Entry.Kind == manifest.Symlink {
		return false
	}
	switch w.state {
	case lookDue, looking:
		return true
	case proposed:
		return !w.proposal.answered
	}
	return w.delayed() || f.proposals.hasContent(w.path)
}

// isLinkTarget delays a deletion until the links that lead there are replaced.
func isLinkTarget(f waitFacts) (wait, bool) {
	return wait{}, manifest.AtOrUnderAny(f.w.path, f.ledTo) && f.proposals.removals.has(f.w.path)
}

// lacksNewName delays the deletion of a moved file while its new name is on its way to the log.
// An approved deletion does not wait for a name that is refused or gone. A judged deletion has its own unit,
// so it waits only for the verdict on the file because of which the guard has let it pass.
func lacksNewName(f waitFacts) (wait, bool) {
	to, moved := f.deletions.moves.to[f.w.path]
	if !moved || !f.proposals.removals.has(f.w.path) || f.inBatch.has(to.path) {
		return wait{}, false
	}
	if f.outbox.Edit(f.w.path).IsAbout(manifest.Entry{}) {
		next := f.works.get(to.path)
		return wait{on: to.path}, next != nil && next.isOnTrial()
	}

	isRefusedOrGone := f.notes.at(to.path).Guard.IsRefusal() || f.notes.at(to.path).Guard == "" && !f.works.has(to.path)
	isGivenUp := f.rulings[f.w.path] == Approve && isRefusedOrGone
	return wait{on: to.path}, !isGivenUp && deletions.ContentOf(f.view.Manifest.Entry(to.path)) != to.what
}
