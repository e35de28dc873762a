package report

import (
	"time"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// PushedTo returns the state of the targets to which this node pushes.
func (r *Report) PushedTo() (out []*pb.TargetState) {
	now := time.Now()
	for _, s := range r.Upkeep.States() {
		t := &pb.TargetState{
			Name: s.Name, Epoch: s.Epoch, State: s.State, Revision: uint64(s.Revision), Held: uint64(s.Held), Error: s.Error,
			AgeMs: uint64(max(0, now.Sub(s.Since).Milliseconds())),
		}
		if !s.Failing.IsZero() {
			t.FailingMs = uint64(max(1, now.Sub(s.Failing).Milliseconds()))
		}
		out = append(out, t)
	}
	return out
}

// Targets lists the targets with their last reported states.
func (r *Report) Targets() []status.TargetStatus {
	out := []status.TargetStatus{}
	for _, t := range r.Log.Targets() {
		ts := status.TargetStatus{
			Name: t.Name, Address: t.Address, Trees: t.Trees, Delete: t.Delete, Limit: t.Limit, PusherID: string(t.Pusher), Epoch: t.Epoch,
			State: target.StateWaiting,
		}
		if t.Pusher != "" {
			ts.Pusher, _ = r.Log.Member(t.Pusher)
		}
		h, alive := r.Peers.Last(t.Pusher)
		told, at := peers.TargetState(t, h.State.GetTargets()), h.At
		if t.Pusher == r.File.Node {
			told, at, alive = peers.TargetState(t, r.PushedTo()), time.Now(), true
		}
		switch {
		case told != nil && alive:
			since := at.Add(-time.Duration(min(told.GetAgeMs(), 1<<40)) * time.Millisecond)
			ts.State, ts.Revision, ts.Held, ts.Error, ts.Since = told.GetState(), told.GetRevision(), told.GetHeld(), told.GetError(), &since
		case t.Pusher != "" && !alive:
			ts.State = "unknown"
		}
		out = append(out, ts)
	}
	return out
}
