package release

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/rollout/planner"
)

// This file has the requests to run the check or the hooks again.

// Retry checks refused content again at once, and runs the hooks again if one has failed.
func (g *Gate) Retry() { g.RunAgain() }

// RunAgain is Retry, and returns the names of the hooks that it starts.
func (g *Gate) RunAgain() (hooks []string) {
	failed := false
	g.driver.update(func() {
		g.facts.AskCheck()
		if g.refused != nil {
			hooks = append(hooks, "check")
		}
		failed = g.hooks != nil && g.facts.Tracker.Retry(time.Now())
	})
	if failed && g.commands().cfg.Hooks.Apply != "" {
		hooks = append(hooks, string(planner.Apply))
	}
	if failed && g.commands().cfg.Hooks.Health != "" {
		hooks = append(hooks, string(planner.Health))
	}
	return hooks
}

// CheckAgain has refused files checked again, without waiting for that.
func (g *Gate) CheckAgain() { g.driver.update(func() { g.facts.AskCheck() }) }

// Recheck looks at the files of hooks.reload_on, and waits until refused files were checked again.
// It also has health run again if its last result may be older than a restart.
func (g *Gate) Recheck(ctx context.Context) error {
	g.lookAtIgnored(ctx, true)
	g.doubtHealth()
	var done func() bool
	g.driver.update(func() { done = g.facts.AskCheck() })
	return g.until(ctx, func(*planner.Planner) bool { return g.facts.Refusal.Cause != planner.ByCheck || done() })
}

// Placed reports that files of the tree were changed. A *syncer.Syncer does not need to call it.
func (g *Gate) Placed() {
	g.driver.update(func() {
		g.reports++
		g.facts.ForgetReading()
	})
}
