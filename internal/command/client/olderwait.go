package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
)

// This file adapts the answers of daemons whose Wait has no typed outcomes.

// addOutcomes derives the typed outcomes from the lists of an answer.
func (c Client) addOutcomes(ctx context.Context, tree string, res *pb.WaitResponse) error {
	s, err := Status(ctx, c) // no list names the members that are held
	if err != nil {
		return err
	}
	res.RolloutOutcome = &pb.RolloutOutcome{Complete: res.GetRollout() == ""}
	runs := HookRuns(res)
	for _, m := range s.Members {
		n := &pb.NodeOutcome{Name: m.Name, State: pb.NodeOutcome_HELD}
		switch {
		case slices.Contains(res.GetApplied(), m.Name):
			n.State = pb.NodeOutcome_APPLIED
		case slices.Contains(res.GetLate(), m.Name):
			n.State = pb.NodeOutcome_LATE
		case slices.Contains(res.GetDead(), m.Name):
			n.State = pb.NodeOutcome_OFFLINE
		}
		failed, held := len(res.GetFailed()) > 0, len(res.GetHeld()) > 0 // only the sentences say on which member
		if tree != "" {
			failed = slices.ContainsFunc(runs, func(r TreeHookRun) bool { return r.Node == m.Name && r.Tree == tree && !r.OK })
			held = n.GetState() == pb.NodeOutcome_HELD
		}
		if failed {
			n.Reason = pb.NodeOutcome_HOOK_FAILED
		} else if held {
			n.Reason = pb.NodeOutcome_GUARD
		}
		res.Nodes = append(res.Nodes, n)
	}
	return nil
}

// repeatRolloutWait repeats a wait while the rollout makes progress, because the daemon applies the
// timeout to the whole rollout.
func (c Client) repeatRolloutWait(ctx context.Context, req *pb.WaitRequest) (*manifest.Commit, error) {
	timeout, tree, rev := time.Duration(req.GetTimeoutNs()), req.GetTree(), req.GetRevision()
	for step, stuckAt := "", time.Now(); ; {
		s, err := Status(ctx, c)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(s.Rollouts, func(r status.RolloutStatus) bool { return r.Tree == tree && r.From <= rev })
		if back, err := c.TakenBackBy(ctx, tree, manifest.Revision(rev)); back != nil || err != nil || i < 0 {
			return back, err
		}
		switch r := s.Rollouts[i]; {
		case r.State == manifest.RolloutPaused.String():
			return nil, fmt.Errorf("the rollout is paused: %s", r.Why)
		case step != fmt.Sprint(r.State, r.Nodes):
			step, stuckAt = fmt.Sprint(r.State, r.Nodes), time.Now().Add(timeout+time.Duration(r.HealthFor*float64(time.Second)))
		case time.Now().After(stuckAt):
			return nil, errors.New("the rollout is stuck: see `gatesync rollout status`")
		}
		if err := wait.For(ctx, 500*time.Millisecond); err != nil { // the oldest daemons answer before the last step has ended
			return nil, err
		}
		if _, err := c.Wait(ctx, req); err != nil {
			return nil, err
		}
	}
}
