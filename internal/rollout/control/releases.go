package control

import (
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// This file decides about a running rollout among gateways that poll, and about one that is given up.
// It takes back the releases and the copies that fail, and leaves the other changes of the tree alone.

// nextAmongPolling returns the next step of such a rollout. What the gateways say about single files comes before their health.
func (t *trial) nextAmongPolling(s situation) RolloutStep {
	r, stage := *s.view.Rollout, t.stageOf(s)
	if refused, why := stage.refusedRelease(); s.mayTakeBack(refused, byRefusal) {
		return t.takeBackRelease(s, refused, byRefusal, why)
	}
	if lacking := stage.awaitingRepair(); len(lacking) > 0 { // they have no service to interrupt, so they need no turn
		return RolloutStep{Action: machine.RolloutRelease, Nodes: lacking, Why: r.Why}
	}
	if stage.triesNothing() {
		return s.turns.admit(RolloutStep{Action: machine.RolloutFinish})
	}

	step := t.nextByHealth(r, t.inOrderOfTurns(s.gateways, s.turns.Out()), s.now)
	step.isOfReleases = policyOf(r).sparesEdits
	if wouldUndoOthers := step.cause != "" && stage.hasOthers(); !wouldUndoOthers {
		return s.turns.admit(step)
	}
	if suspects := stage.suspects(); s.mayTakeBack(suspects, byHealth) {
		return t.takeBackRelease(s, suspects, byHealth, step.cause)
	}
	return s.turns.admit(stage.afterFailure(step.cause))
}

func (s situation) mayTakeBack(falling takeback.Pending, b blame) bool {
	return len(falling) > 0 && !slices.Contains(s.inseparable, b)
}

// giveUp returns the next step of a rollout that has failed or was aborted. The changes that it was not made for stay.
func (s situation) giveUp() RolloutStep {
	r, doubted := *s.view.Rollout, takeback.PendingOf(s.doubted())
	if !leavesOthers(r, doubted) {
		return RolloutStep{Action: machine.RolloutRevert, Why: r.Why}
	}
	if falling := doubted.OnTrial(); len(falling) > 0 {
		return RolloutStep{undo: &undo{blame: byEnd, changes: falling.TakeBack(s.view.Manifest, r.Why)}}
	}

	if r.BackTo() > r.Base { // its earlier revisions have passed a step, and go on
		return RolloutStep{Action: machine.RolloutResume}
	}
	return RolloutStep{Action: machine.RolloutFinish}
}

// leavesOthers reports whether the take-back of some commits must spare a part of them.
// A save has a rollout of its own if an operator has configured one for all changes, and falls if that has nothing else.
func leavesOthers(r manifest.Rollout, commits takeback.Pending) bool {
	hasBystander := slices.ContainsFunc(commits, func(c manifest.Commit) bool { return c.IsBystander })
	isForOthers := policyOf(r).sparesEdits || len(commits.Releases()) > 0
	return !r.Rules.AuthorFirst && (hasBystander || isForOthers && commits.HasStaying())
}

// stageOf reads the commits of a rollout.
func (t *trial) stageOf(now situation) stage {
	r := *now.view.Rollout
	proven, recent := t.proven(r), now.recent()
	isOfRollout := func(commit manifest.Commit) bool { return commit.Revision > r.Base && commit.Revision <= r.Newest }
	all := takeback.PendingOf(lists.Filter(recent, isOfRollout))

	s := stage{rollout: r, files: now.view.Manifest, all: all, references: t.references}
	s.hasTakeBack = lists.Count(recent, isOfRollout) > len(all)
	s.unproven = lists.Filter(all, func(commit manifest.Commit) bool { return commit.Revision > proven })
	for _, g := range now.gateways {
		switch {
		case r.UpTo(g.ID) > proven:
			g.drained = t.seen[g.ID].drained
			s.canaries = append(s.canaries, g)
		case g.polls() || g.hooked:
			s.others = append(s.others, g)
		}
	}
	return s
}

// takeBackRelease returns the step that takes back the commits of a release that has failed.
func (t *trial) takeBackRelease(s situation, falling takeback.Pending, b blame, why string) RolloutStep {
	v, r := s.view, *s.view.Rollout
	step := failure(r, why)
	if falling.HasEdits() { // they may be an import
		step = step.Spare(v, v.Before(r.Base, falling).Manifest)
	}

	if falling.IsAllOf(s.doubted()) || step.Action == machine.RolloutPause {
		step.isNoImport = true
		step.isOfReleases = true
		return s.turns.admit(t.keepingProven(r, step))
	}

	keepers := s.turns.Keepers(falling[0].Revision - 1)
	return RolloutStep{Why: why, undo: &undo{blame: b, changes: falling.TakeBack(v.Manifest, why), keepers: keepers}}
}
