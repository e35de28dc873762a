package api

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// memberAnswer is the result of waiting for one member.
type memberAnswer struct {
	member    cluster.Member
	tree      string // the tree whose hooks matter; "" means all trees
	err       error  // nil: its hooks have a result for the revision, or apply cannot run
	trees     []*pb.TreeState
	artifacts []*pb.NodeArtifact
	// isPassable is set if the wait may go on without the member's gateway. passedOver says how that stands, if the wait does.
	isPassable bool
	passedOver serving.Condition
	wasLeftOut atomic.Bool // at some moment of the round, that has held
	// These come from its last hello, if it has not answered.
	applied uint64
	lacks   []string // content that no live member has
}

const hooksRun = "the files are there, and the hooks still run"

func notLoaded(waits string) string { return "the gateway was not reloaded, because " + waits }

// waitResponse sums up the answers of the members. rollout says why a rollout has not ended well.
func waitResponse(rev manifest.Revision, answers []*memberAnswer, rollout error) *pb.WaitResponse {
	res := &pb.WaitResponse{Revision: uint64(rev), RolloutOutcome: rolloutOutcome(rollout)}
	for _, a := range answers {
		a.addTo(res)
	}
	slices.SortFunc(res.Nodes, func(a, b *pb.NodeOutcome) int { return cmp.Compare(a.GetName(), b.GetName()) })
	if rollout != nil {
		res.Rollout, res.Early = rollout.Error(), res.GetEarly() || isObstacle(rollout)
		res.Why = append(res.Why, rollout.Error())
	}
	for _, texts := range [][]string{res.Applied, res.Late, res.Dead, res.Why, res.Held, res.Failed} {
		slices.Sort(texts)
	}
	slices.SortFunc(res.Hooks, func(a, b *pb.NodeHooks) int {
		return cmp.Or(cmp.Compare(a.GetNode(), b.GetNode()), cmp.Compare(a.GetTree(), b.GetTree()))
	})
	return res
}

// outcome returns the state of the member for a revision, with the most serious reason.
func (a *memberAnswer) outcome(rev uint64) (pb.NodeOutcome_State, pb.NodeOutcome_Reason) {
	state := pb.NodeOutcome_APPLIED
	switch {
	case errors.Is(a.err, errSilent):
		return pb.NodeOutcome_OFFLINE, pb.NodeOutcome_NONE
	case isObstacle(a.err):
		return pb.NodeOutcome_LATE, pb.NodeOutcome_OBSTACLE
	case a.err != nil && !errors.Is(a.err, errHeld):
		return pb.NodeOutcome_LATE, pb.NodeOutcome_TIMEOUT
	case a.err != nil, slices.ContainsFunc(a.trees, func(t *pb.TreeState) bool { return heldBack(t, rev) != "" }):
		state = pb.NodeOutcome_HELD
	}
	switch {
	case slices.ContainsFunc(a.trees, a.hookFailed), slices.ContainsFunc(a.artifacts, (*pb.NodeArtifact).GetFails):
		return state, pb.NodeOutcome_HOOK_FAILED
	case state == pb.NodeOutcome_HELD, a.tree == "" && slices.ContainsFunc(a.trees, holdsChanges):
		return state, pb.NodeOutcome_GUARD
	case a.passedOver != serving.Unknown:
		return pb.NodeOutcome_OUT_OF_SERVICE, pb.NodeOutcome_NONE
	}
	return state, pb.NodeOutcome_NONE
}

// hookFailed reports whether a tree matters for the wait, and its gateway fails or is stopped.
func (a *memberAnswer) hookFailed(t *pb.TreeState) bool {
	hasFailedRun := slices.ContainsFunc(t.GetHooks(), func(r *pb.HookRun) bool { return !r.GetOk() })
	return a.concerns(t) && (t.GetFailed() != "" || hasFailedRun)
}

func (a *memberAnswer) addTo(res *pb.WaitResponse) {
	name, rev := a.member.Name, res.GetRevision()
	state, reason := a.outcome(rev)
	res.Nodes = append(res.Nodes, &pb.NodeOutcome{Name: name, State: state, Reason: reason, Condition: string(a.passedOver)})
	if state == pb.NodeOutcome_OFFLINE {
		res.Dead = append(res.Dead, name)
		return
	}
	res.Artifacts = append(res.Artifacts, a.artifacts...)
	late := state == pb.NodeOutcome_LATE
	for _, t := range a.trees {
		add := func(to *[]string, text string) {
			if text != "" {
				*to = append(*to, fmt.Sprintf("%s: tree %s: %s", name, t.GetName(), text))
			}
		}
		why := heldBack(t, rev)
		add(&res.Held, why)
		add(&res.Held, t.GetHeldWhat())
		if f := t.GetGateway().GetFailure(); t.GetHeldUntried() > 0 && f != nil && !f.GetStopped() {
			add(&res.Held, "if health is meant to fail, `gatesync approve` on that node sends the edits")
		}
		add(&res.Failed, t.GetFailed())
		due := why == "" && a.hooksDue(t, rev)
		if late {
			add(&res.Why, whyLate(t, rev, due))
		}
		switch {
		case a.err == nil && why == "" && len(t.GetHooks()) > 0:
			res.Hooks = append(res.Hooks, &pb.NodeHooks{Node: name, Tree: t.GetName(), Runs: t.GetHooks()})
		case late && due:
			res.Hooks = append(res.Hooks, &pb.NodeHooks{Node: name, Tree: t.GetName(), Due: true})
		}
	}
	switch {
	case late:
		res.Late, res.Early = append(res.Late, name), res.GetEarly() || isObstacle(a.err)
		for _, what := range a.lacks {
			res.Why = append(res.Why, fmt.Sprintf("%s lacks %s, and no member that answers has it", name, what))
		}
	case state == pb.NodeOutcome_APPLIED:
		res.Applied = append(res.Applied, name)
	}
}

// heldBack says how a guard keeps a revision from the gateway of a tree. It returns "" if none does.
func heldBack(t *pb.TreeState, rev uint64) string {
	switch g := t.GetGateway(); {
	case g.GetHeld() >= rev && rev > 0:
		return fmt.Sprintf("a change of revision %d was not placed, because its path is held", g.GetHeld())
	case g.GetWaits() != "" && g.GetLoaded() < rev:
		return notLoaded(g.GetWaits())
	}
	return ""
}

// hooksDue reports whether a tree has the files of a revision, and its hooks have no result for them
// yet. What a member says about each tree is older than what it says about all.
func (a *memberAnswer) hooksDue(t *pb.TreeState, rev uint64) bool {
	return max(t.GetApplied(), a.applied) >= rev && t.GetHooksDue() > 0 && t.GetHooksDue() <= rev
}

// whyLate says why a tree does not have a revision. It returns "" if no reason is known.
func whyLate(t *pb.TreeState, rev uint64, hooksDue bool) string {
	if o := firstObstacle([]*pb.TreeState{t}, manifest.Revision(rev)); o != nil {
		return o.GetWhy()
	}
	if condition := serving.DespiteDrain(t); condition.IsOnItsWay() {
		return "the gateway " + condition.Describe()
	}
	isPending := func(a *pb.Artifact) bool { return artifact.State(a.GetState()) == artifact.Pending }
	if slices.ContainsFunc(t.GetGateway().GetArtifacts().GetItems(), isPending) && t.GetApplied() >= rev {
		return "the files are there, and the gateway has yet to load them"
	}
	if hooksDue {
		return hooksRun
	}
	return t.GetStays()
}
