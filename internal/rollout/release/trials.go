package release

import (
	"context"
	"slices"

	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/manifest"
)

// This file serves package internal/trees/trials.

// Declare is Config.Declare, for a changeset that is about to be proposed. The caller passes its revision to the result.
func (g *Gate) Declare(ctx context.Context, c *manifest.Changeset) (committed func(manifest.Revision), err error) {
	untried := g.dropShort(c)
	return g.declare(ctx, c, untried)
}

// DeclareChosen is Declare for rules that a command has asked for. They stay, even if they equal those of the short rollout.
func (g *Gate) DeclareChosen(ctx context.Context, c *manifest.Changeset) (committed func(manifest.Revision), err error) {
	return g.declare(ctx, c, false)
}

func (g *Gate) declare(ctx context.Context, c *manifest.Changeset, untried bool) (committed func(manifest.Revision), err error) {
	if c.Rollout != nil && g.cfg.Follower != nil { // the rollout must not blame its change for an earlier stop
		g.LookAtGateway(ctx)
	}
	if g.cfg.Declare != nil && !untried {
		untried, err = g.cfg.Declare(ctx, c)
	}
	return func(rev manifest.Revision) {
		if untried && rev != 0 {
			g.untriedAt.Store(uint64(rev))
		}
	}, err
}

// Untried returns the last revision that this node has committed without a trial because no gateway could try it, or 0.
func (g *Gate) Untried() manifest.Revision { return manifest.Revision(g.untriedAt.Load()) }

// Acquitted returns the revisions whose take-backs have not repaired this gateway.
func (g *Gate) Acquitted() planner.Span { return g.record().Acquitted }

// Offered notes that nothing is left to offer again of the acquitted take-backs up to one.
func (g *Gate) Offered(upTo manifest.Revision) { g.offeredUpTo.Store(uint64(upTo)) }

// MayOffer reports whether this node's own gateway and disk let it offer the changes of a take-back again.
func (g *Gate) MayOffer(back manifest.Revision, changes []manifest.Change) bool {
	if g.hooks == nil {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()

	disk, r := g.facts.Disk, g.facts.Tracker.Record()
	editedAgain := slices.ContainsFunc(changes, func(c manifest.Change) bool { return slices.Contains(disk.Moving, c.Path) })
	mayHaveStoppedIt := r.Failure.ByChange && r.Failure.Process == planner.Stopped // then they must not stop another gateway
	cannotReturn := len(g.planner().Waits(&g.facts).Stuck()) > 0 || g.facts.Refusal.Cause == planner.ByCheck
	hasReturned := r.Ended().Revision >= back || cannotReturn
	return disk.Known && hasReturned && !editedAgain && !mayHaveStoppedIt && !g.planner().FailsOnTrial()
}
