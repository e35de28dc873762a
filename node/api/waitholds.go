package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/policy/repair"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/trees"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/wait"
)

// This file waits for holds that may end without a person.

const (
	// holdNewsTimeout is how long a member may take to report that a hold has begun or ended.
	holdNewsTimeout = 3 * time.Second
	// agreementTimeout is how long members may take to find that they have made the same deletion.
	agreementTimeout = 9 * time.Second
	// reviewTimeout bounds the wait for a guard that judges again and again, because files keep arriving.
	reviewTimeout = 20 * time.Second
	// pairTimeout is a little longer than the time for which a key waits for its certificate.
	pairTimeout = 75 * time.Second
)

// holds is what this node knows about the holds in the cluster.
type holds struct {
	members   int       // how many have a hold
	elsewhere bool      // another member has one
	trying    bool      // this node holds edits that its gateway or another of its trees may release
	reviewing bool      // new files may release deletions that this node holds
	changed   time.Time // when this node last held or released a deletion
}

// mayEnd reports whether the holds may still end by themselves, for a wait that first met them at the time met.
func (h holds) mayEnd(met, now time.Time) bool {
	since, patience := h.changed, holdNewsTimeout
	if (h.elsewhere || h.trying) && met.After(since) { // the age of another member's hold is not known
		since = met
	}
	if h.members > 1 {
		patience = agreementTimeout
	}
	return h.members > 0 && now.Sub(met) < reviewTimeout && (h.reviewing || now.Sub(since) < patience)
}

// untilJudged calls ask until its answer has no hold that may end by itself. It keeps an answer with
// a hold if the time does not suffice for another one.
func untilJudged(
	ctx context.Context, look func(context.Context) holds, ask func(context.Context) (*pb.WaitResponse, error),
) (*pb.WaitResponse, error) {
	asked := time.Now()
	res, err := ask(ctx)
	met := time.Now()
	for first := true; err == nil && ctx.Err() == nil && !res.GetEarly() && time.Since(met) < reviewTimeout; first = false {
		h, held := look(ctx), len(res.GetHeld()) > 0
		// A deletion that was released after the question may not be committed yet.
		outdated := h.changed.After(asked)
		// The answer can have another member's hold before its heartbeat does.
		if held && first && h.members == 0 {
			outdated = wait.For(ctx, time.Second) == nil
		}
		for ; held && h.mayEnd(met, time.Now()); h = look(ctx) {
			if outdated = true; wait.For(ctx, obstacleInterval) != nil {
				return res, nil
			}
		}
		if !outdated {
			break
		}
		previous := res
		asked = time.Now()
		if res, err = ask(ctx); held && ctx.Err() != nil {
			return previous, nil
		}
	}
	return res, err
}

// untilPaired calls ask until no half of a pair waits in its answer. It keeps such an answer when the time is up.
func untilPaired(ctx context.Context, ask func(context.Context) (*pb.WaitResponse, error)) (*pb.WaitResponse, error) {
	isHalf := func(held string) bool { return strings.Contains(held, repair.AwaitsPair) }
	res, err := ask(ctx)
	for met := time.Now(); err == nil && !res.GetEarly() && slices.ContainsFunc(res.GetHeld(), isHalf); {
		if time.Since(met) >= pairTimeout || wait.For(ctx, time.Second) != nil {
			break
		}
		previous := res
		if res, err = ask(ctx); ctx.Err() != nil {
			return previous, nil
		}
	}
	return res, err
}

// holds returns the present holds of this node, and the last reported ones of the other live members.
// If some members are named, the others do not count.
func (s *localService) holds(ctx context.Context, only []string) (h holds) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for _, t := range s.cfg.Trees.All() {
		st, _ := t.Syncer.StatusOrLast(ctx)
		h.addOwn(st.Loop)
		if slices.ContainsFunc(st.Loop.Noted[loop.GuardCheck], func(p manifest.Path) bool {
			return repair.ParseReason(st.Loop.Notes[p].Why).IsUntried()
		}) {
			hooks := t.Release.Status()
			h.trying, h.reviewing = true, h.reviewing || hooks.Busy && hooks.Waits == ""
		}
	}
	for _, m := range s.cfg.Log.Members() {
		if (len(only) == 0 || named(m, only)) && s.otherHolds(m.ID) {
			h.members, h.elsewhere = h.members+1, true
		}
	}
	return h
}

// addOwn adds a tree of this node.
func (h *holds) addOwn(st loop.Status) {
	if _, what := trees.Waiting(st); what != "" {
		h.members = 1
	}
	h.reviewing = h.reviewing || st.Reviewing
	if st.HoldsChanged.After(h.changed) {
		h.changed = st.HoldsChanged
	}
}

// otherHolds reports whether a live member other than this node has last reported a hold.
func (s *localService) otherHolds(id cluster.NodeID) bool {
	last, alive := s.cfg.Peers.Last(id)
	return id != s.cfg.Self && alive && slices.ContainsFunc(last.State.GetTrees(), func(t *pb.TreeState) bool { return t.GetHeldWhat() != "" })
}
