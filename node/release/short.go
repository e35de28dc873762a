package release

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/edits/rules"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
)

// This file decides which changes get the short rollout of a gateway that polls, what an edit does beside one, and marks the saves.

// shortScope returns which changes get the short rollout, or "".
func (g *Gate) shortScope() string {
	if g.cfg.Short == nil {
		return ""
	}
	return g.cfg.Short()
}

// CommandRollout is Rollout for the changes of publish and deploy.
func (g *Gate) CommandRollout() *manifest.RolloutRules { return g.rolloutOr(g.shortScope() != "") }

// editRollout is Rollout for edits in the tree.
func (g *Gate) editRollout() *manifest.RolloutRules {
	return g.rolloutOr(g.shortScope() == rules.ShortAll)
}

func (g *Gate) rolloutOr(short bool) *manifest.RolloutRules {
	chosen := g.Rollout()
	if chosen == nil && short {
		return new(rules.ShortRules())
	}
	return chosen
}

// dropShort takes the short rollout from a changeset if a canary would protect no gateway. It reports whether to tell the user.
func (g *Gate) dropShort(c *manifest.Changeset) (untried bool) {
	view, _ := g.Log.View(g.cfg.Tree)
	if !g.isShortByRule(c.Rollout) || view.Rollout != nil {
		return false
	}

	switch {
	case g.isImport(*c, view):
		c.Rollout = nil
		return c.Origin.Kind == manifest.FromAPI
	case !g.cfg.CanaryProtects():
		c.Rollout = nil
		return true
	}
	return false
}

// isShortByRule reports whether some rules are the short rollout that rollout.short asks for.
// Rules that an operator has configured for the tree are not, even if they are equal.
func (g *Gate) isShortByRule(r *manifest.RolloutRules) bool {
	hasRule := g.shortScope() != "" && g.Rollout() == nil
	return hasRule && r != nil && rules.StyleOf(*r) == rules.ShortRollout
}

// isImport reports whether a changeset is the first of the tree, or has more of the files that were there at that time.
func (g *Gate) isImport(c manifest.Changeset, view manifest.View) bool {
	if view.Manifest == nil || view.Manifest.Len() == 0 {
		g.importedAt.Store(time.Now().UnixNano())
		return true
	}

	began := g.importedAt.Load()
	if began == 0 || c.Origin.Kind == manifest.FromAPI {
		return false
	}
	_, last := g.writtenIn(c.Changes[:min(len(c.Changes), maxTimedPaths)])
	return !last.IsZero() && last.UnixNano() < began
}

// copiesAhead returns the commits that a rollout keeps from this node, if an edit here ends that. The caller holds the lock.
// A release that is being tried does not count, because its verdict comes within a poll.
func (g *Gate) copiesAhead() []manifest.Commit {
	r := g.facts.Log.Rollout
	if r.Reached(g.cfg.Self) || r.State != manifest.RolloutRunning || g.hold != nil || g.cfg.Follower == nil || g.cfg.Join == nil {
		return nil
	}

	ahead, _ := g.Log.Since(g.cfg.Tree, r.UpTo(g.cfg.Self))
	onlyCopies := rules.StyleOf(r.Rules) == rules.ShortRollout && len(takeback.PendingOf(ahead).Releases()) == 0
	if onlyCopies || takeback.WaitsAtCanary(r) {
		return ahead
	}
	return nil
}

// joinCopies gives this node the copies of other nodes, because its edits may belong to them. It returns the edits
// so that they replace what was committed before they were written, as they would in one shared directory.
func (g *Gate) joinCopies(ctx context.Context, edits []manifest.Change) []manifest.Change {
	g.mu.Lock()
	g.planner() // it reads the log
	r, ahead := g.facts.Log.Rollout, g.copiesAhead()
	g.mu.Unlock()
	if len(ahead) == 0 {
		return edits
	}

	if err := g.cfg.Join(ctx, *r); err != nil {
		g.cfg.Logger.Debug("edits cannot join a rollout yet", "tree", g.cfg.Tree, "err", err)
		return edits
	}

	// The leader answers before this node has applied the decision.
	hasApplied := func(*planner.Planner) bool { return g.facts.Log.Rollout == nil || g.facts.Log.Rollout.Epoch != r.Epoch }
	if g.until(ctx, hasApplied) != nil {
		return edits
	}

	refusals := g.refusals()
	for _, c := range ahead {
		edits = g.rebasedIfNewer(edits, c, refusals)
	}
	return edits
}

func (g *Gate) isWrittenAfter(edit manifest.Change, c manifest.Commit) bool {
	_, written := g.writtenIn([]manifest.Change{edit})
	return written.After(time.Unix(0, c.Time))
}

// rebasedIfNewer returns the edits so that each one that was written after a commit replaces that commit's version of its path.
func (g *Gate) rebasedIfNewer(edits []manifest.Change, c manifest.Commit, refusals []takeback.Refusal) []manifest.Change {
	rebased := takeback.Rebased(edits, c)
	for i, edit := range edits {
		if rebased[i].Expect == edit.Expect {
			continue
		}
		if takeback.WouldUndoGoodCopy(edit, c, refusals) || !g.isWrittenAfter(edit, c) {
			rebased[i] = edit
		}
	}
	return rebased
}

// markSaves names the edits that users have made through the gateway, if a rollout may get them.
func (g *Gate) markSaves(c *manifest.Changeset) {
	if g.cfg.Follower == nil || c.Message != "" {
		return
	}
	view, _ := g.Log.View(g.cfg.Tree)
	if view.Rollout == nil && g.CommandRollout() == nil {
		return
	}

	c.Message = takeback.SavedMessage(c.Changes, func(edit manifest.Change) bool {
		return g.cfg.Follower.Writer(edit.Path, edit.New.Digest) == artifact.AdminService
	})
}
