package release

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/deploy"
	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/manifest"
)

// waits returns the rollout that has not come to this node yet, or nil.
func (g *Gate) waits() *manifest.Rollout {
	if v, _ := g.Log.View(g.cfg.Tree); !v.Rollout.Reached(g.cfg.Self) {
		return v.Rollout
	}
	return nil
}

// Rollout returns the rules for changes that are made here, or nil if all nodes take them at once.
func (g *Gate) Rollout() *manifest.RolloutRules {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.cfg.Rollout
}

// SetRollout replaces those rules.
func (g *Gate) SetRollout(rules *manifest.RolloutRules) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cfg.Rollout = rules
}

// Propose implements Log. While the tree is held, or waits for a rollout, its edits wait,
// because it could not take the revision that they make.
func (g *Gate) Propose(ctx context.Context, c manifest.Changeset) (manifest.Result, error) {
	defer g.proposing.CompareAndSwap(g.proposing.Load(), nil)
	g.mu.Lock()
	newest, _ := g.Log.View(g.cfg.Tree)
	held := g.hold != nil && newest.Revision >= manifest.Revision(g.hold.Revision)
	deploying := g.hold.deployment() != nil
	if held {
		g.editedIn = g.hold
	}
	g.mu.Unlock()
	if deploying {
		return manifest.Result{}, cluster.NotCommitted(ErrDeploying)
	}
	if held {
		return manifest.Result{}, cluster.NotCommitted(errors.New("the tree is pinned, so its edits wait: `gatesync hold --end`"))
	}
	if err := g.awaitRollout(ctx); err != nil {
		return manifest.Result{}, cluster.NotCommitted(err)
	}
	if !onlyChallenges(c.Changes) {
		c.Rollout = g.Rollout()
	}
	return g.Log.Propose(ctx, c)
}

// awaitRollout returns nil if this node may take everything. Otherwise it waits for that, and
// returns an error also then, because the edits must be compared with the newer files first.
func (g *Gate) awaitRollout(ctx context.Context) error {
	first := g.waits()
	if first == nil {
		return nil
	}
	ch, stop := g.Log.Watch()
	defer stop()
	for {
		r := g.waits()
		if r == nil {
			return errors.New("a rollout has just reached this node")
		}
		if r.Rules.AuthorFirst && r.Base > first.Base && !g.isQueued(r) {
			return nil // another node writes all the time, so this one takes its turn
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("edits on this node wait for the rollout of revision %d: `gatesync rollout status`", r.Newest)
		case <-ch:
		}
	}
}

// isQueued reports whether a commit of this node waits for its turn. Further edits gather on the disk meanwhile, so
// the queue is no longer than the list of nodes.
func (g *Gate) isQueued(r *manifest.Rollout) bool {
	commits, _ := g.Log.Since(g.cfg.Tree, r.UpTo(g.cfg.Self))
	return slices.ContainsFunc(commits, func(c manifest.Commit) bool { return c.ID.Node == g.cfg.Self })
}

// Health is the state of a gateway that the leader needs to continue a rollout.
type Health struct {
	// Busy is set if the hooks have not finished for the newest files, or the gateway is not
	// healthy at the moment.
	Busy bool
	// Failed says why a hook has failed with the newest files. Refused is the newest revision
	// that the check refuses, or 0.
	Failed  string
	Refused manifest.Revision
	Held    bool // an operator holds the tree
	// Failure says how the present failure began. Broken is set if it makes the node unready.
	Failure gateway.Failure
	Broken  bool
	// Filled is when a new installation has last got the files, also in an earlier run.
	Filled time.Time
}

// Health never waits.
func (g *Gate) Health() (h Health) {
	if g.hooks != nil {
		r, _ := g.hooks.state()
		h.Failure, h.Filled = r.Failure, r.Filled
		g.hooks.with(func(t *gateway.Tracker) { h.Broken = t.Broken() })
		if h.Busy = g.due(r) > 0 || g.blamesMain(r); !h.Busy {
			h.Failed = failure(r)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	h.Held = g.hold != nil && (g.hold.Deployment == nil || g.hold.Deployment.Phase == deploy.Open)
	if g.refused != nil {
		h.Refused, h.Failed = g.refused.upTo, "its check refuses the files: "+g.refused.Why
	}
	return h
}

// onTrial reports whether the tree has a change that a rollout has not released to all nodes.
// Then its gateway must stay healthy.
func (g *Gate) onTrial() bool {
	v, _ := g.Log.View(g.cfg.Tree)
	return v.Rollout != nil && v.Rollout.UpTo(g.cfg.Self) > v.Rollout.Base
}
