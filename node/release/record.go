package release

import (
	"context"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/manifest"
)

// This file answers questions about the record of what the gateway has.

// HasHooks reports whether the settings have apply or health.
func (g *Gate) HasHooks() bool { return g.hooks != nil }

// WaitFollowed waits until the tree has a revision, and the hooks have a result for the files that
// are on the disk then. It also returns if apply cannot run; Status says so.
func (g *Gate) WaitFollowed(ctx context.Context, rev manifest.Revision) error {
	if g.hooks == nil {
		return nil
	}
	return g.await(ctx, rev, func(t *gateway.Tracker, files gateway.Files) bool {
		return t.Answered(files) && !g.facts.Passing() // a resync ends next
	})
}

// await waits until the tree has a revision, and done accepts the files that are on the disk then.
func (g *Gate) await(ctx context.Context, rev manifest.Revision, done func(*gateway.Tracker, gateway.Files) bool) error {
	t := g.facts.Tracker
	if err := g.refresh(ctx); err != nil {
		return err
	}
	if g.record().Failure.Process == gateway.Stopped && g.commands().process(ctx) == gateway.Running {
		g.driver.update(func() { t.Started(time.Now()) })
	}
	var files *gateway.Files
	return g.until(ctx, func(*gateway.Planner) bool {
		if placed := t.Record().Placed; files == nil && placed.Revision >= rev {
			files = &placed
		}
		return files != nil && done(t, *files)
	})
}

// record returns the zero value for a tree without hooks.
func (g *Gate) record() gateway.Record {
	if g.hooks == nil {
		return gateway.Record{}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.facts.Tracker.Record()
}

// Due returns the first released revision for which the hooks have no result yet, or 0.
func (g *Gate) Due() manifest.Revision {
	if g.hooks == nil {
		return 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.due()
}

// due is Due for a caller that holds the lock.
func (g *Gate) due() manifest.Revision {
	r := g.facts.Tracker.Record()
	if r.Busy() { // the files may have changed without a revision
		return max(1, min(r.Ended().Revision+1, r.Placed.Revision))
	}
	if view, _ := g.given(); view.Revision > r.Placed.Revision {
		return r.Placed.Revision + 1
	}
	return 0
}

// Failed says which of apply and health has failed last, and why. It returns "" if none has.
func (g *Gate) Failed() string { return g.record().WhyFailed() }

func outcomeOf(r *gateway.Run) *Outcome {
	if r == nil {
		return nil
	}
	return &Outcome{OK: r.OK, Why: r.Why, Output: r.Output, At: r.At, Seconds: r.Seconds, Revision: uint64(r.Files.Revision)}
}

// Retry checks refused content again at once, and runs the hooks again if one has failed.
func (g *Gate) Retry() { g.RunAgain() }

// RunAgain is Retry, and returns the names of the hooks that it starts.
func (g *Gate) RunAgain() (hooks []string) {
	failed := false
	g.driver.update(func() {
		if g.facts.AskCheck(); g.refused != nil {
			hooks = append(hooks, "check")
		}
		failed = g.hooks != nil && g.facts.Tracker.Retry(time.Now())
	})
	if failed && g.commands().cfg.Hooks.Apply != "" {
		hooks = append(hooks, string(gateway.Apply))
	}
	if failed && g.commands().cfg.Hooks.Health != "" {
		hooks = append(hooks, string(gateway.Health))
	}
	return hooks
}

// CheckAgain has refused files checked again, without waiting for that.
func (g *Gate) CheckAgain() { g.driver.update(func() { g.facts.AskCheck() }) }

// Recheck looks at the files of hooks.reload_on, and waits until refused files were checked again.
func (g *Gate) Recheck(ctx context.Context) error {
	g.lookAtIgnored(ctx, true)
	var done func() bool
	g.driver.update(func() { done = g.facts.AskCheck() })
	return g.until(ctx, func(*gateway.Planner) bool { return g.facts.Refusal.Cause != gateway.ByCheck || done() })
}

// Placed reports that files of the tree were changed. A *syncer.Syncer does not need to call it.
func (g *Gate) Placed() {
	g.driver.update(func() {
		g.reports++
		g.facts.ForgetReading()
	})
}

// Resynced is the state of a gateway after a resync. The zero value means that it runs the files.
type Resynced struct {
	Stopped bool   // it does not run, and reads the files at its start
	Polling bool   // it is healthy, and finds the new files later by itself
	Failed  string // see Gate.Failed
}

// GatewayRan reports whether the gateway is known to run now, or to have run before the first apply if atStart is set.
func (g *Gate) GatewayRan(ctx context.Context, atStart bool) bool {
	if g.hooks == nil {
		return false
	}
	main := g.commands()
	return main.findProcess(ctx) == gateway.Running || atStart && main.ranAtStart.Load()
}

// WaitResynced is WaitFollowed for a disk that has the revision. It waits neither for a stopped gateway, nor for the next
// scan of one that polls. If the gateway ran before the resync, the new files may have stopped it, so the hooks decide.
func (g *Gate) WaitResynced(ctx context.Context, rev manifest.Revision, ran bool) (Resynced, error) {
	if g.hooks == nil {
		return Resynced{}, nil
	}
	main := g.commands()
	hooks := main.cfg.Hooks
	stopped := func() bool { return !ran && main.findProcess(ctx) == gateway.Stopped }
	if stopped() {
		// apply may prepare files or start the gateway. systemctl would wait for a start that waits for this resync.
		skip := hooks.Apply == "" || strings.Contains(hooks.Apply, "systemctl")
		err := g.await(ctx, rev, func(t *gateway.Tracker, files gateway.Files) bool {
			return skip || t.Answered(files) || t.Record().Loaded.Generation >= files.Generation
		})
		if err != nil || stopped() {
			return Resynced{Stopped: true}, err
		}
	}
	if hooks.Apply == "" && hooks.Health != "" && hooks.HealthAfter > 0 && !g.onTrial() && main.probe(ctx).OK {
		return Resynced{Polling: g.Due() > 0}, nil
	}
	err := g.WaitFollowed(ctx, rev)
	return Resynced{Failed: g.Failed()}, err
}
