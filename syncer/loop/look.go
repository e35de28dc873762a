package loop

import (
	"cmp"
	"time"

	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/manifest"
)

// Pauses before a path is looked at or tried again.
const (
	busyDelay            = time.Millisecond       // a program is writing it; doubled up to maxBusyDelay
	maxBusyDelay         = 10 * time.Second       // some programs keep files open for days; WriterGone ends the pause
	failDelay            = 200 * time.Millisecond // an I/O error, or a failed proposal; doubled up to maxFailDelay or maxUnsentDelay
	maxFailDelay         = 5 * time.Second
	maxUnsentDelay       = time.Second // a failed proposal; the pause grows after quickProposalRetries times, when an election would be over
	quickProposalRetries = 10
	noisyLooks           = 6 // a path that changed during so many looks in a row is noisy
	noisyDelay           = time.Second
	noRoomDelay          = 5 * time.Second
	refusedDelay         = 10 * time.Millisecond
	maxRefusedDelay      = time.Second
	waitingDelay         = time.Second // a safety net, because the other path wakes the one that waits
)

// Backoff returns first, doubled once for each earlier try but at most 16 times, and limited to most.
func Backoff(first, most time.Duration, tries int) time.Duration {
	return backoff.Delay(first, most, min(tries, 16))
}

func (l *Loop) hinted(ev Hinted) {
	for _, p := range ev.Paths {
		if l.root.rejoining() && !l.works.has(p) && l.notes.at(p).Guard == "" && !l.location.sharedAt(p) {
			l.root.appeared(p)
		}
		if !l.works.has(p) {
			l.suspect(p)
		}
		l.noteUnreadWhole(p)
		w := l.works.ensure(p)
		if ev.Witnessed {
			w.witnessed()
			l.drafts.events[p] = l.now
			l.noteGrowth(w)
			l.looks.temporary.witnessed(w, l.now)
		}
		if ev.Witnessed && w.state == proposed { // it gets no look while it waits for another trial
			l.streaks.wrote(p, l.now)
		}
		if ev.Witnessed && w.state == proposed && !l.cfg.Drafts { // a gateway that polls may load it meanwhile
			l.touches.add(p, l.now)
		}
		if l.inquiry.phase == daemonStarted && l.root.scan != scanCurrent {
			l.inquiry.unlooked.add(p)
		}
		l.hint(p)
		w.evidence.missed = w.evidence.missed || l.root.scan == scanOutdated
		w.inGap = !ev.Witnessed && (w.inGap || l.gap.open)
	}
	for _, p := range ev.Written {
		w := l.works.ensure(p)
		if _, agreed := l.anc.Get(p); agreed && !w.written {
			l.overwrites++
		}
		w.written = true
	}
}

// hint records that a path may differ. It is looked at now, or when its proposal, step
// or look has ended.
func (l *Loop) hint(p manifest.Path) {
	w := l.works.ensure(p)
	switch w.state {
	case looking, proposed, applying:
		w.again = true
	case lookDue:
		// Each write to an open file is reported, so a busy path keeps its pause. A
		// missing file may be back, so look at once.
		if w.trouble.tries == 0 || !w.missingSince.IsZero() {
			l.lookNow(w)
		}
	default:
		l.lookNow(w)
	}
}

// writerGone ends the pause of a busy file. A look or step that is under way may have met
// the program that has just closed the file, so another look follows.
func (l *Loop) writerGone(p manifest.Path) {
	w := l.works.get(p)
	switch {
	case w == nil:
	case w.state == lookDue:
		l.lookNow(w)
	case w.state == looking, w.state == applying:
		w.again = true
	}
}

// maxRechecks is how many looks a busy path gets after a Recheck. A look is void if an event
// arrives meanwhile, and the events of a writer that has just ended may still be on their way.
const maxRechecks = 4

// recheckBusy looks at the paths that were busy, and counts them as unsettled until a look has
// found that they still are. It also ends the delay of the temporary names that exist now.
func (l *Loop) recheckBusy(ev Recheck) {
	for w := range l.works.each {
		if l.drafts.predates(w.path, ev.Since) {
			continue
		}

		w.proposal.urgent = true
		if w.delayed() {
			l.lookNow(w)
		}
		if l.proposals.parked.has(w.path) {
			l.askParkedAgain(w)
		}
		l.recheck(w)
	}
}

// recheck gives a path that was busy new looks. It does not count as stuck before they have ended.
func (l *Loop) recheck(w *work) {
	awaitsLook := w.state == lookDue || w.state == looking
	wasBusy := w.trouble.tries > 0 && !w.proposal.failed
	if awaitsLook && wasBusy {
		l.works.get(w.path).trouble.rechecks = maxRechecks // get counts it again
		l.writerGone(w.path)
	}
}

// lookNow asks for a look in this call.
func (l *Loop) lookNow(w *work) {
	l.unqueue(w)
	l.enter(w, lookDue)
	w.at = time.Time{}
	l.looks.due.add(w.path)
}

// unqueue cancels what was prepared for a path, because it must be looked at again.
func (l *Loop) unqueue(w *work) {
	l.proposals.drop(w.path)
	l.steps.drop(w.path)
	l.deletions.candidates.drop(w.path)
}

// lookLater asks for a look after a pause.
func (l *Loop) lookLater(w *work, d time.Duration) {
	l.unqueue(w)
	l.enter(w, lookDue)
	l.decideLater(w, d)
	if _, known := l.firstFailure[w.path]; !known && w.trouble.why != "" {
		l.firstFailure[w.path] = l.now
	}
}

// decideLater keeps the last look's result and decides again after a pause.
func (l *Loop) decideLater(w *work, d time.Duration) {
	w.at = l.now.Add(d)
	l.timers.add(w.at, w.path)
}

// lookAgain asks for another look at a path that cannot be proposed yet, unless one is
// planned. A scan would not report a path that equals its ancestor again.
func (l *Loop) lookAgain(w *work) {
	if w.at.IsZero() {
		l.decideLater(w, waitingDelay)
	}
}

func (l *Loop) fireTimers() {
	for p, ok := l.timers.due(l.now); ok; p, ok = l.timers.due(l.now) {
		w := l.works.get(p)
		if l.proposals.parked.has(p) {
			l.askParkedAgain(w)
		}
		if w == nil || w.at.IsZero() || w.at.After(l.now) {
			continue // an old timer
		}
		w.at = time.Time{}
		switch {
		case w.state == lookDue:
			l.looks.due.add(p)
		case w.state == waiting, w.seen():
			l.lookNow(w) // the reason for waiting may be gone
		default:
			l.ready.add(p)
		}
	}
	for _, w := range l.looks.temporary.takeDue(l.works, l.now, l.timers) {
		l.lookNow(w)
	}
}

// sendLooks asks for the looks of this call.
func (l *Loop) sendLooks() {
	if l.root.lost() {
		return
	}
	l.look(l.looks.takeFew())
	l.look(l.looks.takePortion())
	if l.looks.backlog.len() == 0 {
		l.looks.voided = nil // the other looks come after a pause, or never
	}
}

// look asks for a look at those of the paths that are still due.
func (l *Loop) look(paths []manifest.Path) {
	look := Look{Paths: make([]LookAt, 0, len(paths))}
	for _, p := range paths {
		w := l.works.get(p)
		if w == nil || w.state != lookDue || !w.at.IsZero() {
			continue
		}
		l.enter(w, looking)
		w.again, w.lookMark = false, l.works.mark
		a, _ := l.anc.Get(p)
		at := LookAt{Path: p, Was: a, Committed: l.view.Manifest.Entry(p)}
		if l.location.sharedAt(p) {
			at.Want = at.Committed
		}
		at.Read = l.lastRead(w)
		delete(l.looks.voided, p)
		look.Paths = append(look.Paths, at)
	}
	if len(look.Paths) > 0 {
		l.emit(look)
	}
}

// lastRead returns an earlier look whose content holds if the file still has the same stamp, or nil. So a file is read once,
// although each scan reports it until it is committed.
func (l *Loop) lastRead(w *work) *Observation {
	if w.proposal.failed && w.obs.Result == Seen {
		return w.obs
	}
	if refused := l.refusals.seen[w.path]; refused != nil && refused.Result == Seen {
		return refused
	}

	last := cmp.Or(l.looks.voided[w.path], w.obs)
	hasReliableStamp := !w.written && !l.location.sharedAt(w.path)
	if hasReliableStamp && last.Result == Seen && last.Entry.Kind == manifest.File {
		return last
	}
	return nil
}

func (l *Loop) looked(ev Looked) {
	for _, obs := range ev.Observations {
		w := l.works.get(obs.Path)
		if w == nil || w.state != looking {
			continue // the root was lost meanwhile, or the executor answered twice
		}
		if l.discardIgnoredLook(w, obs) {
			continue
		}
		a, _ := l.anc.Get(w.path)
		_, noted := l.notes.get(w.path)
		l.looks.temporary.looked(w, obs, isNewAfter(a.Entry, obs.Entry) && !noted, l.now)
		l.noteSpare(w.path, obs, a.Entry.Absent())
		l.noteWrite(w, obs)
		l.noteFinding(w, obs)
		l.takeObservation(w, obs)
	}
}

// takeObservation takes the result of a look. Nothing was materialized at the path
// during the look, so the result is not older than the ancestor.
func (l *Loop) takeObservation(w *work, obs Observation) {
	if obs.Result != Gone {
		w.foundPresent() // also if the file changed during the look
		l.endMissing(w.path, obs)
	}
	l.open.looked(obs, l.view.Manifest, l.now)
	switch {
	case w.again:
		w.trouble.rechecks = max(0, w.trouble.rechecks-1)
	case l.open.mayCompleteSoon(w.path, l.now): // also for a command that has begun before the first look
		w.trouble.rechecks = 1
	case obs.hasWriter():
		if !l.open.mayCloseSoon(w.path, l.now) {
			w.trouble.rechecks = 0
		}
	case obs.Result == Busy && obs.Rest > 0: // without leases, only time shows that the writer has ended
		w.trouble.rechecks = max(0, w.trouble.rechecks-maxRechecks/2)
	default:
		w.trouble.rechecks = 0
	}
	if w.again {
		l.looks.keepVoided(obs)
		w.trouble.tries++
		if w.trouble.tries < noisyLooks || w.trouble.rechecks > 0 {
			l.lookNow(w)
		} else {
			w.trouble.why = "changes all the time"
			l.lookLater(w, noisyDelay)
		}
		return
	}
	w.checkEvidence(obs)
	w.trouble.readFault = readFaultOf(obs)
	switch obs.Result {
	case Busy, Unreadable:
		w.trouble.why = obs.Why
		if obs.Result == Unreadable { // it seldom ends by itself, so name it after two seconds
			l.lookLater(w, backoff.Delay(failDelay, maxFailDelay, int(w.trouble.tries)))
			w.trouble.tries += 3
			return
		}
		if obs.Rest > 0 {
			// Look once, when the file may have rested, because each look costs a file
			// server several calls. A file that changes again and again is noisy.
			if obs.Rest >= QuietPeriod {
				w.trouble.tries += 3
			}
			l.lookLater(w, l.open.pause(w.path, obs.Rest, l.now))
			return
		}
		l.lookLater(w, backoff.Delay(busyDelay, maxBusyDelay, int(w.trouble.tries)))
		w.trouble.tries++
		return
	case Gone:
		if !l.absenceConfirmed(w, obs) {
			return
		}
	}
	w.trouble.tries = 0
	if !w.proposal.failed { // otherwise it says why the edit is unsent
		w.trouble.why = ""
	}
	delete(l.firstFailure, w.path)
	isSame := w.obs.Result == obs.Result && w.obs.Entry.Same(obs.Entry)
	unchanged := isSame && w.doubtful()
	obs.since = l.now.UnixNano()
	if isSame {
		obs.since = w.obs.since
	}
	l.saveOverwrittenEdit(w, &obs)
	l.dropTouchOfUndo(w, &obs)
	l.enter(w, known)
	w.obs = &obs
	l.refusals.looked(w.obs)
	l.noteUnknown(w)
	if w.proposal.sinceEvent && !w.proposal.entry.Satisfies(obs.Entry) {
		w.evidence.here = false // another program has written this, not the one whose edit was proposed
	}
	l.ready.add(w.path)
	if !isSame && obs.Entry.Kind == manifest.Symlink {
		l.recheckLinkTarget(w)
	}
	if !unchanged && (obs.Result == Gone || !obs.Entry.IsDir()) {
		l.hintBelow(w)
	}
}

// foundPresent ends the absence of a file.
func (w *work) foundPresent() {
	w.proposal.isBack = w.proposal.isBack || !w.missingSince.IsZero()
	w.missingSince = time.Time{}
	w.seenPresent = true
}

// absenceConfirmed reports whether a missing file may be treated as deleted. Two
// looks, at least the settle time apart, must both find it missing.
func (l *Loop) absenceConfirmed(w *work, obs Observation) bool {
	if _, had := l.anc.Get(w.path); !had {
		return true
	}
	n, held := l.notes.get(w.path)
	if held && n.Entry.Absent() && !w.seenPresent && !l.refusals.unconfirmed.has(w.path) || l.rulings[w.path] != 0 {
		return true // it has been missing for long, or an operator has decided
	}
	if !obs.undoReason().IsZero() {
		return true // the gateway's log explains it, and nothing is deleted elsewhere
	}
	if _, covered := l.notes.covers.nearestAbove(w.path); covered {
		return true // it is held, not deleted
	}
	if l.location.sharedAt(w.path) && l.view.Tree != "" && l.view.Manifest.Entry(w.path).Absent() {
		return true // another node of the mount has reported the deletion
	}
	if w.missingSince.IsZero() {
		w.missingSince = l.now
		l.progress.foundMissing(l.now, l.view.Revision)
		l.awaitJudgement(w.path)
		l.deletions.saw(l.now, 2*l.cfg.Settle)
		w.obs = &obs
		l.noteMissing(w)
		l.lookLater(w, l.settle(w))
		l.hintBelow(w)
		return false
	}
	if left := w.missingSince.Add(l.settle(w)).Sub(l.now); left > 0 {
		l.lookLater(w, left)
		return false
	}
	if l.awaitsSpare(w) {
		l.lookLater(w, l.cfg.Settle)
		return false
	}
	return true
}

// hintBelow asks for a look at every path that the ancestor has below a directory that
// is gone.
func (l *Loop) hintBelow(dir *work) {
	l.anc.Under(dir.path, func(p manifest.Path, _ Ancestor) bool {
		w := l.works.get(p)
		if w == nil || w.assumed() {
			l.hint(p)
			w = l.works.get(p)
		}
		// The whole directory went, so the event is about its files, too, unless a backup has lacked them before.
		if dir.evidence.here && !dir.proposal.sinceEvent && !l.foundAfterOutage(w) {
			w.witnessed()
		}
		w.evidence.missed = w.evidence.missed || dir.evidence.missed
		w.inGap = w.inGap || dir.inGap
		return true
	})
}
