package loop

import (
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/repair"
)

// This file keeps a hand edit on its node until the gateway there has judged it (Config.UnitOf).
// The loop lists such edits in its Outlook, and carries out the decisions of package internal/rollout/home.

// Judged has the decisions about some edits of an Outlook. A decision has no effect if its path has changed since.
type Judged struct{ Decisions []artifact.Decision }

func (Judged) event() {}

// trial is the wait of one edit for its gateway.
type trial struct {
	entry manifest.Entry
	since time.Time
	step  artifact.Step
	// mayFailCheck is that of the last decision.
	mayFailCheck bool
	// isOfAnyContent is set for a file without a verdict of its own. A program may write that again faster than it is judged.
	isOfAnyContent bool
}

func (t *trial) isAbout(e manifest.Entry) bool {
	return t != nil && (t.entry.Same(e) || t.isOfAnyContent && t.entry.Kind == e.Kind)
}

// ownEdits has the paths that may wait for their gateway.
type ownEdits struct {
	waiting pathSet
	// listed is the last result of localEdits, which is outdated if isStale is set or the notes have another sum.
	listed  *[]artifact.LocalEdit
	notes   *noteSum
	isStale bool
}

// unitOf returns what the gateway would load an edit with. It is zero if no gateway has to judge the edit,
// because none deploys it, a person has approved it, or the gateway has made it.
func (l *Loop) unitOf(w *work) artifact.Unit {
	if l.cfg.UnitOf == nil {
		return artifact.Unit{}
	}

	isImported := l.firstImport.open || l.firstImport.has(w.path) || l.view.Manifest.Len() == 0
	isDeclared := l.rulings[w.path] != 0 || l.deployed.has(w.path) || w.isNeededAsParent()
	if isImported || isDeclared || w.obs.fate() != artifact.Edit {
		return artifact.Unit{}
	}

	s := l.sides(w)
	changesOnlyAccess := s.disk.SameContent(s.committed.Entry) && s.disk.Touches == s.committed.Entry.Touches
	if changesOnlyAccess {
		return artifact.Unit{}
	}
	return l.cfg.UnitOf(w.path, l.view.Manifest)
}

// stepOf returns the last decision about the present edit of a path. The gateways of a shared directory all have
// the edit already, so none of them is its judge.
func (l *Loop) stepOf(w *work) artifact.Step {
	switch t := w.waits().trial; {
	case l.unitOf(w).Path == "":
		return artifact.Send
	case l.location.sharedAt(w.path):
		return artifact.SendToTry
	case t.isAbout(l.sides(w).disk):
		return t.step
	}
	return artifact.AwaitPoll
}

func awaitsPoll(f waitFacts) (wait, bool) { return wait{}, f.stepOf(f.w) == artifact.AwaitPoll }

func awaitsStart(f waitFacts) (wait, bool) { return wait{}, f.stepOf(f.w) == artifact.AwaitStart }

// isOnTrial reports whether the last decision about a path has made it wait for its gateway.
func (w *work) isOnTrial() bool { return w.waits().cause == byPoll || w.waits().cause == byStart }

// hasPassedTrial reports whether an edit is on its way from its gateway's verdict to the log.
func (w *work) hasPassedTrial() bool {
	t := w.waits().trial
	isSent := t != nil && t.step.Sends()
	return isSent && !w.stuck() && !w.delayed() && !w.proposal.failed
}

// Polled counts the works of Unsettled that wait only for the next poll of their gateway.
func (l *Loop) Polled(mark uint32) (n int) {
	for since, works := range l.works.counted().polled {
		if since < mark {
			n += works
		}
	}
	return n
}

// noteTrial lists a path that has begun to wait for its gateway.
func (l *Loop) noteTrial(w *work) {
	disk, record := l.sides(w).disk, w.record()
	if !record.trial.isAbout(disk) {
		record.trial = &trial{since: l.now, isOfAnyContent: l.unitOf(w).IsServedAsItIs}
	}
	record.trial.entry = disk

	l.ownEdits.waiting.add(w.path)
	l.ownEdits.isStale = true
}

// localEdits returns the edits that wait for their gateway, are held by it or are about to be committed, or nil.
// The result is immutable, and stays the same pointer for as long as they do not change.
func (l *Loop) localEdits() *[]artifact.LocalEdit {
	own, notes := &l.ownEdits, l.noteSum()
	for p := range own.waiting {
		if w := l.works.byPath[p]; w == nil || !w.isOnTrial() && !w.hasPassedTrial() {
			own.waiting.drop(p)
			own.isStale = true
		}
	}
	if !own.isStale && own.notes == notes {
		return own.listed
	}

	var edits []artifact.LocalEdit
	add := func(e artifact.LocalEdit) {
		e.Old = l.view.Manifest.Entry(e.Path)
		if l.cfg.UnitOf != nil {
			e.Unit = l.cfg.UnitOf(e.Path, l.view.Manifest)
		}
		if e.Unit.Path == "" { // the rules or the folder have changed since
			e.Unit.Path = e.Path
		}
		edits = append(edits, e)
	}
	for _, p := range own.waiting.sorted() {
		t := l.works.byPath[p].waits().trial
		add(artifact.LocalEdit{Path: p, New: t.entry, Since: t.since})
	}
	for _, p := range notes.byGuard[GuardGateway] {
		n := notes.notes[p]
		add(artifact.LocalEdit{Path: p, New: n.Entry, Since: time.Unix(0, n.Time), IsHeld: true, Lacks: n.Reason.LackedPart()})
	}

	own.listed, own.notes, own.isStale = nil, notes, false
	if len(edits) > 0 {
		own.listed = &edits
	}
	return own.listed
}

// tryParkedAgain takes back the verdicts of the new paths that wait behind deletions. A deletion is listed only when the guard
// has judged it, so a quick gateway can load a new version first. Sent alone, that would meet the old one on the other nodes.
// first is when the earliest of the listed files went. A path that came well before that replaces none of them, and keeps its verdict.
func (l *Loop) tryParkedAgain(first time.Time) {
	for _, p := range l.proposals.parked.sorted() {
		w := l.works.get(p)
		if w.hasPassedTrial() && l.unitOf(w).Path != "" && first.Sub(w.waits().trial.since) <= l.cfg.Settle {
			w.record().trial.step = artifact.AwaitPoll
			w.record().position = position{}
			l.awaitsWriter(w)
		}
	}
}

// judgedByGateway carries out the decisions that are still about the disk.
// A new path is not sent if a deletion was listed meanwhile. That causes the next round, which decides about both.
func (l *Loop) judgedByGateway(ev Judged) {
	lacksDeletion := l.hasDeletionBeside(ev.Decisions)
	for _, d := range ev.Decisions {
		mayOvertake := lacksDeletion && d.Old.Absent() && d.Step.Sends()
		switch {
		case d.IsHeld:
			l.decideHeldEdit(d)
		case !mayOvertake:
			l.decideWaitingEdit(d)
		}
	}
}

// hasDeletionBeside reports whether a deletion waits for its gateway, and is not among some decisions.
func (l *Loop) hasDeletionBeside(decisions []artifact.Decision) bool {
	decided := lists.SetOf(decisions, func(d artifact.Decision) manifest.Path { return d.Path })
	for p := range l.ownEdits.waiting {
		w := l.works.get(p)
		if w != nil && w.isOnTrial() && w.waits().trial.entry.Absent() && !decided[p] {
			return true
		}
	}
	return false
}

func (l *Loop) decideWaitingEdit(d artifact.Decision) {
	w := l.works.get(d.Path)
	if w == nil || w.state != waiting || !w.isOnTrial() || !w.waits().trial.isAbout(d.New) {
		return
	}

	switch t := w.waits().trial; {
	case d.Step == artifact.Hold:
		// The note has the time of the edit, because a correction may have been committed before the verdict.
		l.holdWith(w, Note{Guard: GuardGateway, Reason: reasonOf(d), Entry: t.entry, Time: t.since.UnixNano()})
		l.forgetAsReplacement(d.Path)
	case d.Step != t.step:
		t.step, t.mayFailCheck = d.Step, d.MayFailCheck
		l.ready.add(w.path)
		if d.New.Absent() && d.Step.Sends() {
			l.awaitJudgement(w.path)
		}
	}
}

func reasonOf(hold artifact.Decision) repair.Reason {
	if hold.Lacks != "" {
		return repair.Reason{Cause: repair.LacksPart, Text: hold.Lacks}
	}
	return repair.Plain(hold.Why)
}

// forgetAsReplacement has the guard judge a deletion again that it has excused because of a held file.
// The gateway's facts have not linked the two, so the deletion must not wait for that file.
func (l *Loop) forgetAsReplacement(held manifest.Path) {
	delete(l.deletions.arrivals, held)

	switch old, moved := l.deletions.moves.from[held]; {
	case moved && l.proposals.removals.has(old):
		l.takeBack(old)
	case moved: // a directory may have taken the old name, which no later judgement would count
		l.deletions.moves.drop(old)
	}
}

// dropTouchOfUndo keeps the committed content from counting as touched if it takes the place of an edit that was never sent.
// The other gateways would load it again for nothing.
func (l *Loop) dropTouchOfUndo(w *work, obs *Observation) {
	agreed, _ := l.anc.Get(w.path)
	edit, t := l.notes.at(w.path), w.waits().trial
	wasEdited := edit.Guard == GuardGateway && !edit.Entry.SameContent(agreed.Entry) || t != nil && !t.entry.SameContent(agreed.Entry)
	if wasEdited && obs.Entry.HasContent() && obs.Entry.SameContent(agreed.Entry) {
		obs.Entry.Touches = agreed.Entry.Touches
	}
}

func (l *Loop) decideHeldEdit(d artifact.Decision) {
	n := l.notes.at(d.Path)
	if n.Guard != GuardGateway || !n.Entry.Same(d.New) || l.works.has(d.Path) {
		return
	}

	switch d.Step {
	case artifact.Send, artifact.SendToTry:
		l.forget(d.Path)
	case artifact.Discard:
	default:
		return
	}

	l.hint(d.Path)
	w := l.works.get(d.Path)
	w.record().trial = &trial{entry: d.New, since: d.Since, step: d.Step}
	l.ownEdits.waiting.add(d.Path)
	l.ownEdits.isStale = true
	w.unsettledSince = 0 // each running wait includes it
}

// IsRefusal reports whether a guard holds an edit because the check or the gateway has found a fault in it.
func (g Guard) IsRefusal() bool { return g == GuardCheck || g == GuardGateway }

// isStillRefused reports whether the disk has an edit that its gateway has refused.
func (f *pathFacts) isStillRefused() bool {
	return f.note.Guard == GuardGateway && f.note.Entry.Same(f.disk)
}

// stillFailsCheck reports whether the disk has a file that the check has refused, and that does not only wait for something.
func (f *pathFacts) stillFailsCheck() bool {
	isRefused := f.note.Guard == GuardCheck && f.note.Reason.Cause == repair.ByGuard && !f.note.Reason.Left
	return isRefused && f.disk.IsLeaf() && f.note.Entry.Same(f.disk)
}

// givesWay reports whether an edit becomes a saved copy, because a person has declared the committed version since.
// A new revision of a refused path is such a declaration, even with the earlier content.
func (l *Loop) givesWay(w *work, f *pathFacts) bool {
	isCorrected := f.isStillRefused() && f.note.Base != f.committed.Revision
	t := w.waits().trial
	return f.ruling == 0 && (isCorrected || t.isAbout(f.disk) && t.step == artifact.Discard)
}

// whyGivenUp returns the reason of such a copy. An edit that still waits gives way only to a command on its own node.
func (f *pathFacts) whyGivenUp() repair.CopyReason {
	if f.isStillRefused() {
		return repair.SavedCorrected.Reason()
	}
	return repair.SavedByCommand.Reason()
}

// removesRefusedEdit reports whether a person has deleted a refused version of a file that the other gateways still run.
func removesRefusedEdit(f pathFacts) bool {
	return f.note.Guard == GuardGateway && f.note.Entry.IsLeaf() && f.disk.Absent() && f.committed.Entry.IsLeaf() && !f.repairsEdits()
}

func removedNote(f pathFacts) Note {
	return f.hold(GuardGateway, "the other gateways still run the version that the refused file has replaced")
}

// bringBackEdit places an edit again over which the gateway has written its memory, and reports whether it does.
func (l *Loop) bringBackEdit(w *work, f *pathFacts) bool {
	if !w.hasOverwrittenTrial(w.obs) || !f.committed.Entry.Same(f.ancestor.Entry) || f.ruling != 0 {
		return false
	}

	f.merged = new(w.waits().trial.entry)
	l.follow(w, f.sides, repair.SavedFromMemory.Reason())
	return true
}

// hasOverwrittenTrial reports whether a look shows the gateway's own version in the place of an edit that waits for it.
func (w *work) hasOverwrittenTrial(obs *Observation) bool {
	t := w.waits().trial
	return t != nil && t.entry.Kind == manifest.File && obs.fate() == artifact.Outdated && !obs.Entry.SameContent(t.entry)
}
