package home

import (
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file keeps an edit from leaving its node without another one, whatever has made that one stay.

// batch has the edits of a round, and their decisions so far.
type batch struct {
	edits     []Edit
	decisions []artifact.Decision

	indexOf     map[manifest.Path]int
	isSuccessor map[manifest.Path]bool
}

// SetNeeds gives edits the needs of their paths. A successor must not meet the file that it replaces, so it shares those of the deletion.
func SetNeeds(edits []Edit, needs map[manifest.Path][]artifact.Need) {
	shared := map[manifest.Path][]artifact.Need{}
	for _, e := range edits {
		for _, p := range e.Successors {
			shared[p] = append(shared[p], needs[e.Path]...)
		}
	}

	for i, e := range edits {
		edits[i].Needs = slices.Concat(needs[e.Path], shared[e.Path])
	}
}

// keepTogether changes decisions until no edit leaves without one that it depends on. Its rounds only keep edits back, so they end.
func keepTogether(edits []Edit, decisions []artifact.Decision) {
	b := batch{edits: edits, decisions: decisions, indexOf: map[manifest.Path]int{}, isSuccessor: map[manifest.Path]bool{}}
	for i, e := range edits {
		b.indexOf[e.Path] = i
		for _, p := range e.Successors {
			b.isSuccessor[p] = true
		}
	}

	for hasChanged := true; hasChanged; {
		hasChanged = false
		for i := range edits {
			hasChanged = b.keepWithSuccessors(i) || hasChanged
			hasChanged = b.keepWithFolder(i) || hasChanged
			hasChanged = b.keepWithNeeds(i, edits[i]) || hasChanged
		}
	}

	for i := range edits {
		decisions[i].Step = b.finalStep(i)
		decisions[i].MayFailCheck = b.mayFailCheck(i)
	}
}

// keepWithSuccessors lets a deletion and its successor wait for each other, and the deletion for what the successor needs.
// The other gateways would otherwise have both versions, or none.
func (b batch) keepWithSuccessors(deletion int) (hasChanged bool) {
	for _, p := range b.edits[deletion].Successors {
		successor, isListed := b.indexOf[p]
		if !isListed {
			continue
		}

		hasChanged = b.keepWithNeeds(deletion, b.edits[successor]) || hasChanged
		hasChanged = b.waitWith(deletion, successor) || hasChanged
		hasChanged = b.waitWith(successor, deletion) || hasChanged
	}
	return hasChanged
}

// keepWithFolder lets a file wait with its folder, if that is a successor. The loop would otherwise commit the folder for it.
func (b batch) keepWithFolder(i int) (hasChanged bool) {
	folder, isListed := b.indexOf[b.edits[i].Unit.Path]
	return isListed && b.isSuccessor[b.edits[folder].Path] && b.waitWith(i, folder)
}

// waitWith lets an edit that would be sent wait as long as another one does. A held edit has had its own wait.
func (b batch) waitWith(i, other int) (hasChanged bool) {
	mayGoAlone := b.edits[i].mustGo() || b.edits[i].IsHeld || b.edits[other].IsHeld
	if mayGoAlone || !b.decisions[i].Step.Sends() || !isWaiting(b.decisions[other].Step) {
		return false
	}

	b.decisions[i].Step = b.decisions[other].Step
	return true
}

// keepWithNeeds lets an edit stay until the edits that a file needs leave with it. That file is the edit itself, or its successor.
func (b batch) keepWithNeeds(i int, user Edit) (hasChanged bool) {
	d := &b.decisions[i]
	before := d.Step
	if b.edits[i].mustGo() || user.mustGo() || !before.Sends() {
		return false
	}

	for _, need := range user.Needs {
		other := artifact.Hold
		if needed, isListed := b.indexOf[need.With]; isListed && !b.mayFailCheck(needed) {
			other = b.finalStep(needed)
		}

		staysHere := !other.Sends() && !isWaiting(other)
		switch {
		case staysHere && d.Path == user.Path:
			d.Step, d.Lacks = artifact.Hold, need.Name
			return true
		case staysHere:
			d.Step, d.Why = artifact.Hold, fmt.Sprintf("it belongs to %q, with which the other gateways would lack a part", user.Path)
			return true
		case isWaiting(other), other == artifact.SendToTry && d.Step == artifact.Send:
			d.Step = other
		}
	}
	return d.Step != before
}

// finalStep returns the step of an edit. A held deletion takes that of any successor that leaves, whatever its other successors do,
// and also if this gateway has not run that one. No later round would link the two, and the other gateways would keep both versions.
func (b batch) finalStep(i int) artifact.Step {
	d := b.decisions[i]
	staysHeld := d.Step == artifact.Hold || d.IsHeld && isWaiting(d.Step)
	if !staysHeld {
		return d.Step
	}

	for _, successor := range b.wellFormedSuccessors(i) {
		if step := b.decisions[successor].Step; step.Sends() {
			return step
		}
	}
	return d.Step
}

// mayFailCheck reports whether an edit may stay on this node although it is sent.
func (b batch) mayFailCheck(i int) bool {
	e := b.edits[i]
	mayBeReplaced := e.MayBeReplaced || len(e.Successors) > 0
	return e.IsMalformed || mayBeReplaced && len(b.wellFormedSuccessors(i)) == 0
}

func (b batch) wellFormedSuccessors(deletion int) []int {
	return lists.Collect(b.edits[deletion].Successors, func(p manifest.Path) (int, bool) {
		successor, isListed := b.indexOf[p]
		return successor, isListed && !b.edits[successor].IsMalformed
	})
}
