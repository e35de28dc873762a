package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// The log has no trace of a first import that another member is still reading. A wait must not take the empty tree for the result.
//
// Only that member's report tells of the import, and a node lacks the reports just after its join. So a round that has begun
// without a report is repeated if the member turns out to be alive. A member that is down costs no further time.

// roundAfterImports repeats a round until no member that it has met can have kept a first import from it.
func (w *waiter) roundAfterImports(asked, ctx context.Context, rev manifest.Revision) (*pb.WaitResponse, error) {
	for {
		w.unheard = nil
		res, err := w.round(asked, ctx, rev)
		if err != nil || len(res.GetLate()) > 0 || res.GetRollout() != "" { // a round at a later revision would miss a take-back
			return res, err
		}

		source, mayLack := w.missedImport(ctx, manifest.Revision(res.GetRevision()))
		if !mayLack {
			return res, nil
		}
		if err := await.For(ctx, roundInterval); err != nil {
			return nil, w.explain(fmt.Errorf("%s may still be sending its first import: %w", source.Name, err))
		}
	}
}

// missedImport returns a member whose first import the revision of the latest round may lack.
func (w *waiter) missedImport(ctx context.Context, rev manifest.Revision) (source cluster.Member, mayLack bool) {
	for _, a := range w.answers {
		if cluster.Contains(w.unheard, a.member.ID) && w.mayLackImportOf(ctx, a, rev) {
			return a.member, true
		}
	}
	return cluster.Member{}, false
}

// mayLackImportOf judges a member that had not reported when the round began.
func (w *waiter) mayLackImportOf(ctx context.Context, a *memberAnswer, rev manifest.Revision) bool {
	reported := w.treesOf(a.member.ID)
	if errors.Is(a.err, errSilent) {
		leader, _ := w.cfg.Log.Leader()
		leadsEmptyLog := leader == a.member.ID && rev == 0 // it has confirmed that revision, so it is alive
		return leadsEmptyLog || w.hasUnfinishedImport(reported)
	}
	if w.hasImport(a.trees) || w.hasImport(reported) {
		return true
	}

	// The import may have ended during the round.
	err := w.cfg.Log.Barrier(ctx)
	return err != nil || w.cfg.Log.Revision() > rev
}

// awaitImports returns when no other live member is known to be sending the first import of a tree that matters.
// It notes the members whose reports do not tell.
func (w *waiter) awaitImports(ctx context.Context) error {
	if len(w.req.GetOnly()) > 0 {
		return nil
	}
	if err := w.knowMembers(ctx); err != nil {
		return err
	}

	var sources []cluster.Member
	for _, m := range w.otherGateways() {
		switch h, _ := w.cfg.Peers.Last(m.ID); {
		case w.hasImport(h.State.GetTrees()):
			sources = append(sources, m)
		case h.State == nil, slices.ContainsFunc(h.State.GetTrees(), w.isOpening):
			w.unheard = append(w.unheard, m)
		}
	}
	if len(sources) > 0 {
		w.cfg.Peers.RefreshWithin(ctx, peers.HelloTimeout) // the import may have ended since
	}

	for _, m := range sources {
		if err := w.awaitImport(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// awaitImport waits until a member has sent its first import. It fails if that member is down with an unfinished one.
func (w *waiter) awaitImport(ctx context.Context, m cluster.Member) error {
	hasEnded := func(h peers.Heard, alive bool) bool { return !alive || !w.hasImport(h.State.GetTrees()) }
	for {
		if err := w.cfg.Peers.Await(ctx, m.ID, hasEnded); err != nil {
			return fmt.Errorf("%s is still sending its first import: %w", m.Name, err)
		}
		if !w.hasImport(w.treesOf(m.ID)) {
			return nil
		}

		if err := w.cfg.Log.Barrier(ctx); err != nil {
			return err
		}
		if !w.hasUnfinishedImport(w.treesOf(m.ID)) {
			w.unheard = append(w.unheard, m)
			return nil
		}
		if w.awake(ctx, m.ID, time.Time{}) != nil {
			return fmt.Errorf("%s has not sent its first import, and does not answer: start it, or remove it from the cluster", m.Name)
		}
	}
}

// hasImport reports whether a member is sending the first import of a tree that matters.
func (w *waiter) hasImport(states []*pb.TreeState) bool {
	return slices.ContainsFunc(states, func(t *pb.TreeState) bool { return t.GetImporting() && w.concerns(t.GetName()) })
}

// isOpening reports whether a tree matters, and its member has only announced it (trees.Set.States).
func (w *waiter) isOpening(t *pb.TreeState) bool {
	return t.GetUnfit() && t.GetHealth().GetBusy() && t.GetRules() == nil && w.concerns(t.GetName())
}

// hasUnfinishedImport is hasImport for the last report of a member that is down. Most imports are one revision,
// which may have followed that report. One that went on after the tree's first revision is not known to have ended.
func (w *waiter) hasUnfinishedImport(states []*pb.TreeState) bool {
	return slices.ContainsFunc(states, func(t *pb.TreeState) bool {
		if !t.GetImporting() || !w.concerns(t.GetName()) {
			return false
		}

		commits, isWhole := w.cfg.Log.Since(t.GetName(), 0)
		predatesCommit := !isWhole || len(commits) > 0 && uint64(commits[0].Revision) > t.GetApplied()
		return !predatesCommit
	})
}

// otherGateways returns the other members that have files.
func (s *localService) otherGateways() []cluster.Member {
	return lists.Filter(s.cfg.Log.Members(), func(m cluster.Member) bool { return m.ID != s.cfg.Self && !m.Witness })
}
