package release

import (
	"slices"

	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/manifest"
)

// This file answers questions about the planner's waits.

// Waits lists why changes of the tree wait.
func (g *Gate) Waits() planner.Waits {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.planner()
	t := &g.facts
	if g.refused != nil { // the gate is at work if there are newer files
		t.Refusal.Stuck = same(g.failed, t.Log.Manifest) && !g.isWaived(t.Log, g.refused.upTo)
	}
	return p.Waits(&g.facts)
}

// Stays says why the tree keeps its files although the cluster has newer ones. It returns
// "" if it does not, or has none yet.
func (g *Gate) Stays() string {
	w := g.Waits().At(planner.Place)
	if _, hasFiles := g.View(g.cfg.Tree); !hasFiles && (w.Cause == planner.ByCheck || w.Cause == planner.ByContent) {
		return ""
	}
	return w.Why
}

// Upcoming returns the revision that the tree gets if the check passes. It is 0 if the check has refused its files.
func (g *Gate) Upcoming() manifest.Revision {
	g.mu.Lock()
	defer g.mu.Unlock()
	v, ok := g.newest()
	if !ok || g.refused != nil && same(g.failed, v.Manifest) {
		return 0
	}
	return v.Revision
}

// Lacks says why a path does not get its committed version. It returns "" if nothing keeps
// it here.
func (g *Gate) Lacks(p manifest.Path) string {
	newest, _ := g.Log.View(g.cfg.Tree)
	if given, ok := g.View(g.cfg.Tree); ok && newest.Manifest.Entry(p).Same(given.Manifest.Entry(p)) {
		return ""
	}
	return g.Waits().At(planner.Place).String()
}

// Obstacle returns the first revision that the tree does not take until a person acts on this node, and the
// reason. The revision is 0 if there is none.
func (g *Gate) Obstacle() (manifest.Revision, string) {
	w := slices.DeleteFunc(g.Waits().Stuck(), func(w planner.Wait) bool { return w.Cause == planner.ByRollout }).At(planner.Place)
	return w.From, w.String()
}

func (g *Gate) awaitsWriter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.driver.planner.AwaitsWriter()
}
