package loop

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
	"github.com/gatesync/gatesync/syncer/oldfiles"
	"github.com/gatesync/gatesync/syncer/outbox"
	"github.com/gatesync/gatesync/syncer/repair"
)

// This file keeps a hand edit on its node until the gateway there has judged it (Config.WholeOf).
// The loop lists such edits in its Outlook, and carries out the decisions of package internal/rollout/home.

// Judged has the decisions about some edits of an Outlook. A decision has no effect if its path has changed since.
type Judged struct{ Decisions []artifact.Decision }

func (Judged) event() {}

// listedEdits is the last result of localEdits, with what that was made from.
type listedEdits struct {
	edits   *[]artifact.LocalEdit
	waiting int
	version uint64
	notes   *noteSum
}

// wholeOf returns what the gateway would load an edit with. It is zero if no gateway has to judge the edit,
// because none deploys it, a person has approved it, or the gateway has made it.
func (l *Loop) wholeOf(w *work) artifact.Whole {
	if l.cfg.WholeOf == nil {
		return artifact.Whole{}
	}

	isImported := l.firstImport.open || l.firstImport.has(w.path) || l.view.Manifest.Len() == 0
	isDeclared := l.rulings[w.path] != 0 || l.deployed.has(w.path) || w.isNeededAsParent()
	if isImported || isDeclared || w.obs.fate() != artifact.Edit {
		return artifact.Whole{}
	}

	s := l.sides(w)
	changesOnlyAccess := s.disk.SameContent(s.committed.Entry) && s.disk.Touches == s.committed.Entry.Touches
	if changesOnlyAccess {
		return artifact.Whole{}
	}
	return l.wholeAt(w.path, l.swappedFolderOf(w.path))
}

// stepOf returns the last decision about the present edit of a path. The gateways of a shared directory all have
// the edit already, so none of them is its judge.
func (l *Loop) stepOf(w *work) artifact.Step {
	switch e := l.outbox.Edit(w.path); {
	case l.wholeOf(w).Path == "":
		return artifact.Send
	case l.location.sharedAt(w.path):
		return artifact.SendToTry
	case e.IsAbout(l.sides(w).disk):
		return e.Step
	}
	return artifact.AwaitPoll
}

func awaitsPoll(f waitFacts) (wait, bool) { return wait{}, f.stepOf(f.w) == artifact.AwaitPoll }

func awaitsStart(f waitFacts) (wait, bool) { return wait{}, f.stepOf(f.w) == artifact.AwaitStart }

func awaitsSuccessor(f waitFacts) (wait, bool) {
	return wait{}, f.stepOf(f.w) == artifact.AwaitSuccessor
}

// isOnTrial reports whether the last decision about a path has made it wait for its gateway.
func (w *work) isOnTrial() bool {
	cause := w.waits().cause
	return cause == byPoll || cause == byStart || cause == bySuccessor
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

// AwaitingSuccessors counts the works of Polled that wait for the next version of a deleted file.
func (l *Loop) AwaitingSuccessors(mark uint32) (n int) {
	for p := range l.outbox.Edits() {
		w := l.works.byPath[p]
		if w.count().polled && w.unsettledSince < mark && w.waits().cause == bySuccessor {
			n++
		}
	}
	return n
}

// noteTrial lists a path that has begun to wait for its gateway.
func (l *Loop) noteTrial(w *work) {
	s := l.sides(w)
	l.outbox.Begin(w.path, outbox.Edit{
		Entry: s.disk, Base: s.committed.Revision, Since: l.now,
		SwappedIn: l.swappedFolderOf(w.path), IsOfAnyContent: l.wholeOf(w).IsServedAsItIs,
	})
}

// noteMissing lists a file from the first look that misses it, so that no new version can overtake its deletion.
// It is called again when that is confirmed, because a node that has just started did not know the log then.
func (l *Loop) noteMissing(w *work) {
	e := l.outbox.Edit(w.path)
	isListed := e.IsAbout(manifest.Entry{}) || e != nil && !e.MissingSince.IsZero()
	if !isListed && l.wholeOf(w).Path != "" && !l.location.sharedAt(w.path) {
		l.outbox.Miss(w.path, l.swappedFolderOf(w.path), cmp.Or(w.missingSince, l.now))
	}
}

// deletionsOnTrial returns the deletions that the guard has let pass, and that wait for their gateway or a successor.
func (l *Loop) deletionsOnTrial() []manifest.Path {
	deleted := pathSet{}
	for p, e := range l.outbox.Edits() {
		if e.IsAbout(manifest.Entry{}) && l.works.byPath[p].isOnTrial() {
			deleted.add(p)
		}
	}
	return deleted.sorted()
}

// listedPaths returns the edits that need decisions. One that has passed does until it is committed, because its unit may change.
// If only failed proposals are left, their decisions stand, so that a node without a quorum does not ask its gateway for ever.
func (l *Loop) listedPaths() []manifest.Path {
	var open, failed []manifest.Path
	for p, e := range l.outbox.Edits() {
		w, u := l.works.byPath[p], l.outbox.UnitOf(p)
		hasBegun := !e.Since.IsZero() && e.Step != artifact.Discard
		isDecided := e.Step.Sends() && (u == nil || !u.IsOutdated)

		switch {
		case !e.MissingSince.IsZero(), w.isOnTrial():
			open = append(open, p)
		case !hasBegun:
		case w.proposal.failed && isDecided:
			failed = append(failed, p)
		case w.proposal.failed, !w.stuck() && !w.delayed():
			open = append(open, p)
		}
	}

	if len(open) == 0 {
		return nil
	}
	return append(open, failed...)
}

// localEdits returns the edits that wait for their gateway, are held by it or are about to be committed, or nil.
// The result is immutable, and stays the same pointer for as long as they do not change.
func (l *Loop) localEdits() *[]artifact.LocalEdit {
	paths, notes := l.listedPaths(), l.noteSum()
	if was := l.lastEdits; was.version == l.outbox.Version() && was.waiting == len(paths) && was.notes == notes {
		return was.edits
	}

	slices.SortFunc(paths, manifest.Compare)
	edits := lists.Map(paths, l.waitingEdit)
	for _, p := range notes.byGuard[GuardGateway] {
		if _, isWaiting := slices.BinarySearchFunc(paths, p, manifest.Compare); !isWaiting {
			edits = append(edits, notes.notes[p].heldEdit(p, artifact.ByGateway))
		}
	}
	for i := range edits {
		edits[i].Old, edits[i].Whole = l.view.Manifest.Entry(edits[i].Path), l.wholeOfEdit(edits[i])
	}

	l.lastEdits = listedEdits{waiting: len(paths), version: l.outbox.Version(), notes: notes}
	if len(edits) > 0 {
		l.lastEdits.edits = &edits
	}
	return l.lastEdits.edits
}

func (l *Loop) waitingEdit(p manifest.Path) artifact.LocalEdit {
	e := l.outbox.Edit(p)
	listed := artifact.LocalEdit{Path: p, New: e.Entry, Base: e.Base, Since: e.Since, SwappedIn: e.SwappedIn, IsAsked: e.IsAsked}
	if !e.MissingSince.IsZero() {
		listed.New, listed.Since, listed.IsUnsettled = manifest.Entry{}, e.MissingSince, true
	}
	return listed
}

func (n Note) heldEdit(p manifest.Path, keeper artifact.Keeper) artifact.LocalEdit {
	return artifact.LocalEdit{
		Path: p, New: n.Entry, Base: n.Base, Since: time.Unix(0, n.Time),
		Keeper: keeper, Lacks: n.Reason.LackedPart(), HeldWith: n.Reason.Holder(),
	}
}

// wholeOfEdit returns what the gateway loads an edit with. That is its path if the rules or its folder have changed since.
func (l *Loop) wholeOfEdit(e artifact.LocalEdit) artifact.Whole {
	var whole artifact.Whole
	if l.cfg.WholeOf != nil {
		whole = l.wholeAt(e.Path, e.SwappedIn)
	}
	whole.Path = cmp.Or(whole.Path, e.Path)
	return whole
}

// wholeAt asks Config.WholeOf. A file that no gateway deploys counts as a page if it came with a swapped application.
func (l *Loop) wholeAt(p, swappedIn manifest.Path) artifact.Whole {
	whole := l.cfg.WholeOf(p, l.view.Manifest)
	if whole.Path == "" && swappedIn != "" {
		whole = l.cfg.WholeOf(swappedIn, l.view.Manifest)
		whole.IsServedAsItIs = whole.Path != ""
	}
	return whole
}

// judgedByGateway carries out the decisions that are still about the disk.
func (l *Loop) judgedByGateway(ev Judged) {
	for _, d := range ev.Decisions {
		if d.IsHeld() {
			l.releaseHeldEdit(d)
		}
	}

	for _, p := range l.outbox.Decide(ev.Decisions, l.now) {
		if w := l.works.get(p); w.state == waiting || w.seen() {
			l.unqueue(w)
			l.ready.add(p)
		}
		if e := l.outbox.Edit(p); e.Entry.Absent() && e.Step.Sends() {
			l.awaitJudgement(p)
		}
	}

	for _, d := range ev.Decisions {
		switch {
		case d.Step == artifact.Adopt:
			l.adoptDeletion(d)
		case d.Step == artifact.Hold && !d.IsHeld():
			l.holdWaitingEdit(d)
		}
	}
}

// releaseHeldEdit makes a held edit a waiting one again, if a decision sends or discards it.
func (l *Loop) releaseHeldEdit(d artifact.Decision) {
	n := l.notes.at(d.Path)
	isOwnHold := n.Guard == GuardGateway || d.Keeper == artifact.ByGuard && n.IsHeldDeletion() && d.Successor != ""
	if !isOwnHold || !n.Entry.Same(d.New) || l.works.has(d.Path) || !d.Step.Sends() && d.Step != artifact.Discard {
		return
	}

	if d.Step.Sends() {
		l.forget(d.Path)
	}
	l.hint(d.Path)
	l.outbox.Begin(d.Path, outbox.Edit{Entry: d.New, Base: d.Base, Since: d.Since})
	l.works.get(d.Path).unsettledSince = 0 // each running wait includes it
}

func (l *Loop) holdWaitingEdit(d artifact.Decision) {
	w, e := l.works.get(d.Path), l.outbox.Edit(d.Path)
	if !e.IsAbout(d.New) || w.state != waiting && !w.seen() || !e.IsAbout(w.obs.Entry) || l.rulings[d.Path] != 0 {
		return
	}

	reason := repair.Plain(d.Why)
	switch {
	case d.Lacks != "":
		reason = repair.Reason{Cause: repair.LacksPart, Text: d.Lacks}
	case d.HeldWith != "":
		reason = repair.Reason{Cause: repair.HeldWith, Text: string(d.HeldWith)}
	}

	// The note has the time of the edit, because a correction may have been committed before the verdict.
	l.holdWith(w, Note{Guard: GuardGateway, Reason: reason, Entry: e.Entry, Time: e.Since.UnixNano()})
	if old, moved := l.deletions.moves.from[d.Path]; moved && !l.proposals.removals.has(old) {
		l.deletions.moves.drop(old) // a directory may have taken the old name, which no later judgement would count
	}
}

// keepWithSuccessor returns the note of a deletion that the check has refused together with a new file of its unit.
// It must not be checked again by itself, because it would pass.
func (l *Loop) keepWithSuccessor(p manifest.Path, n Note) Note {
	e := l.outbox.Edit(p)
	if n.Reason.Cause != repair.ByGuard || !e.IsAbout(manifest.Entry{}) || e.Successor == "" {
		return n
	}

	n.Guard, n.Reason = GuardGateway, repair.Reason{Cause: repair.HeldWith, Text: string(e.Successor)}
	return n
}

// followsSuccessor reports whether a deletion leaves with the file that replaces it, and tells the guard so. It is no loss then.
func (l *Loop) followsSuccessor(w *work) bool {
	e := l.outbox.Edit(w.path)
	if !e.IsAbout(manifest.Entry{}) || !e.Step.Sends() || e.Successor == "" || !l.view.Manifest.Entry(w.path).IsLeaf() {
		return false
	}

	next := l.outbox.Edit(e.Successor)
	if next == nil || !next.Entry.IsLeaf() || !l.view.Manifest.Entry(e.Successor).Absent() {
		return false
	}
	l.deletions.moves.add(w.path, place{e.Successor, deletions.ContentOf(next.Entry)})
	l.unjudged.missing.drop(w.path)
	return true
}

// adoptDeletion removes a file that another node has deleted and not committed. It is then a deletion of this disk like any other.
func (l *Loop) adoptDeletion(d artifact.Decision) {
	agreed, _ := l.anc.Get(d.Path)
	isUntouched := !l.works.has(d.Path) && l.notes.at(d.Path).Guard == "" && agreed.Entry.Same(d.Old)
	isOwnDisk := l.mayAct() && !l.root.paused && !l.readOnly.closed() && !l.location.sharedAt(d.Path)
	if !isUntouched || !isOwnDisk || !d.Old.IsLeaf() || !l.view.Manifest.Entry(d.Path).Same(d.Old) {
		return
	}

	l.judged[d.Path] = judgedEntry{provenance: oldfiles.Edited} // it is no sign of a restored backup
	w := l.works.ensure(d.Path)
	s := l.sides(w)
	s.merged = &manifest.Entry{}
	l.follow(w, s, repair.CopyReason{})
}

// dropTouchOfUndo keeps the committed content from counting as touched if it takes the place of an edit that was never sent.
// The other gateways would load it again for nothing.
func (l *Loop) dropTouchOfUndo(w *work, obs *Observation) {
	agreed, _ := l.anc.Get(w.path)
	note, waiting := l.notes.at(w.path), l.outbox.Edit(w.path)
	wasHeld := note.Guard == GuardGateway && !note.Entry.SameContent(agreed.Entry)
	hasWaited := waiting != nil && !waiting.Since.IsZero() && !waiting.Entry.SameContent(agreed.Entry)
	if (wasHeld || hasWaited) && obs.Entry.HasContent() && obs.Entry.SameContent(agreed.Entry) {
		obs.Entry.Touches = agreed.Entry.Touches
	}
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
	e := l.outbox.Edit(w.path)
	return f.ruling == 0 && (isCorrected || e.IsAbout(f.disk) && e.Step == artifact.Discard)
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
	if !l.hasOverwrittenTrial(w, w.obs) || !f.committed.Entry.Same(f.ancestor.Entry) || f.ruling != 0 {
		return false
	}

	f.merged = new(l.outbox.Edit(w.path).Entry)
	l.follow(w, f.sides, repair.SavedFromMemory.Reason())
	return true
}

// hasOverwrittenTrial reports whether a look shows the gateway's own version in the place of an edit that waits for it.
func (l *Loop) hasOverwrittenTrial(w *work, obs *Observation) bool {
	e := l.outbox.Edit(w.path)
	return e != nil && e.Entry.Kind == manifest.File && obs.fate() == artifact.Outdated && !obs.Entry.SameContent(e.Entry)
}
