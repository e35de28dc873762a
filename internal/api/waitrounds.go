package api

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/lostedit"
)

// This file repeats a wait while its answer may change without a person.

const (
	// holdNewsTimeout is how long a member may take to report that a hold has begun or ended.
	holdNewsTimeout = 3 * time.Second
	// agreementTimeout is how long members may take to find that they have made the same deletion.
	agreementTimeout = 9 * time.Second
	// reviewTimeout bounds the wait for a guard that judges again and again, because files keep arriving.
	reviewTimeout = 20 * time.Second
	// verdictTimeout is how long the leader may take to take back a change with which a gateway fails.
	verdictTimeout = 15 * time.Second
	// pairTimeout is a little longer than the time for which a key waits for its certificate.
	pairTimeout   = 75 * time.Second
	roundInterval = 500 * time.Millisecond
)

// waiter is one call of Wait.
type waiter struct {
	*localService
	req     *pb.WaitRequest
	command lostedit.Command
	judged  []manifest.Path              // if there are any, the gateways' answers count only for the files at or below these
	loaded  map[string]manifest.Revision // see loadedByTree; as of the call
	trials  map[string]manifest.Rollout  // see noteTrials

	// These belong to the latest round.
	settled map[string]*loop.Status // of this node's trees, when their edits were committed or held
	answers []*memberAnswer
	unheard []cluster.Member // at its beginning, their reports did not tell whether they send a first import
	begunAt manifest.Revision
	target  atomic.Uint64 // its revision
}

// rounds waits until ctx ends or the answer is final. It keeps a failure if the time does not suffice for another answer.
func (w *waiter) rounds(asked, ctx context.Context) (*pb.WaitResponse, error) {
	res, err := w.roundAfterImports(asked, ctx, manifest.Revision(w.req.GetRevision()))
	w.req.Recheck = false
	isFinal := func() bool { return res.GetEarly() && !slices.ContainsFunc(w.answers, (*memberAnswer).hasReturned) }
	for met := time.Now(); err == nil && !isFinal() && ctx.Err() == nil; {
		next, again := w.nextRound(ctx, res, met)
		if !again {
			break
		}
		previous, failed := res, res.GetRollout() != "" || len(res.GetHeld())+len(res.GetFailed()) > 0
		res, err = w.roundAfterImports(asked, ctx, next)
		if failed && ctx.Err() != nil {
			return previous, nil
		}
	}
	return res, err
}

// nextRound waits until another round is worthwhile, and returns its revision; 0 is the newest. met is the end of the first round.
func (w *waiter) nextRound(ctx context.Context, res *pb.WaitResponse, met time.Time) (rev manifest.Revision, again bool) {
	changes := w.awaited()
	worst, retry := lostedit.Worst(changes)
	named, retried := w.req.GetRevision() != 0, uint64(retry) > res.GetRevision()
	back := res.GetRolloutOutcome().GetTakenBackBy() != 0
	gaveUp := uint64(w.lastTakeBack().Revision) >= res.GetRolloutOutcome().GetTakenBackBy() // unlike a new order of slots
	if named && worst == takeback.Suspected {                                               // the answer must still name the take-back
		rev = manifest.Revision(res.GetRevision())
	} else if named {
		rev = max(retry, manifest.Revision(res.GetRevision()), manifest.Revision(res.GetRolloutOutcome().GetTakenBackBy()))
	}
	h, timeout := w.holds(ctx), time.Duration(w.req.GetTimeoutNs())
	switch {
	case back && (worst == takeback.TakenBack || len(changes) == 0 && gaveUp),
		worst == takeback.Suspected && timeout > 0 && time.Since(met) > timeout:
		return 0, false
	case w.awaitsOwnStart(met), slices.ContainsFunc(w.answers, (*memberAnswer).hasReturned),
		time.Since(met) < verdictTimeout && slices.ContainsFunc(w.answers, w.awaitsRecall),
		worst == takeback.Suspected, len(res.GetHeld()) > 0 && h.mayEnd(met, time.Now()), slices.ContainsFunc(w.answers, w.failsInTrial):
		return rev, await.For(ctx, roundInterval) == nil
	}
	return rev, retried || h.released || back && (!named || !gaveUp)
}

// holds is what a round has found about the holds in the cluster.
type holds struct {
	members   int       // how many have a hold
	recent    bool      // one of them may be new
	halves    bool      // a key waits for its certificate, or the reverse
	reviewing bool      // new files or a running hook may release edits of this node
	changed   time.Time // when this node last held or released a deletion
	released  bool      // this node has edits that the revision of the round may lack
}

// mayEnd reports whether the holds may still end by themselves, for a wait that first met them at the time met.
func (h holds) mayEnd(met, now time.Time) bool {
	since, patience := h.changed, holdNewsTimeout
	if h.recent && met.After(since) {
		since = met
	}
	if h.members > 1 {
		patience = agreementTimeout
	}
	return h.halves && now.Sub(met) < pairTimeout || now.Sub(met) < reviewTimeout && (h.reviewing || now.Sub(since) < patience)
}

// holds returns none for a named revision, which does not depend on what the guards decide.
func (w *waiter) holds(ctx context.Context) (h holds) {
	if w.req.GetRevision() != 0 {
		return h
	}
	for _, a := range w.answers {
		h.addMember(a.trees, a.member.ID == w.cfg.Self)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for _, t := range w.concerned(w.cfg.Trees.All()) {
		if st, err := t.Syncer.LoopStatus(ctx); err == nil {
			h.reviewing = h.reviewing || st.Reviewing
			h.released = h.released || w.released(w.settled[t.Config.Name], st)
			h.changed = lists.Latest(h.changed, st.HoldsChanged)
		}
	}
	return h
}

func (h *holds) addMember(states []*pb.TreeState, self bool) {
	held := slices.ContainsFunc(states, holdsChanges)
	if held {
		h.members++
	}
	for _, t := range states {
		untried := t.GetHeldUntried() > 0
		h.halves = h.halves || t.GetHeldHalves() > 0
		h.recent = h.recent || untried || held && !self || !held && t.GetGateway().GetWaits() != ""
		h.reviewing = h.reviewing || self && untried && t.GetHealth().GetBusy() && t.GetGateway().GetWaits() == ""
	}
}

func holdsChanges(t *pb.TreeState) bool { return t.GetHeldWhat() != "" }

// released reports whether a tree has become usable, or has released a held edit, since the round settled it.
func (w *waiter) released(settled *loop.Status, now loop.Status) bool {
	if settled == nil || settled.RootLost != "" && now.RootLost == "" {
		return true
	}
	for p := range settled.Notes {
		if _, held := now.Notes[p]; !held && w.command.Covers(p) {
			return true
		}
	}
	return false
}
