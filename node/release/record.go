package release

import (
	"context"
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
	err := g.hooks.await(ctx, rev, (*gateway.Tracker).Answered)
	if err == nil {
		g.pass(ctx, false) // a resync ends next
	}
	return err
}

// await waits until the tree has a revision, and done accepts the files that are on the disk then.
func (r *hookRunner) await(ctx context.Context, rev manifest.Revision, done func(*gateway.Tracker, gateway.Files) bool) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-r.started:
	}
	if err := r.observe(ctx); err != nil {
		return err
	}
	r.noticeStart(ctx)
	r.wake.Send()
	var files *gateway.Files
	for answered := false; ; {
		next := r.changed.Next()
		r.with(func(t *gateway.Tracker) {
			if placed := t.Record().Placed; files == nil && placed.Revision >= rev {
				files = &placed
			}
			answered = files != nil && done(t, *files)
		})
		if answered {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-next:
		}
	}
}

// Due returns the first released revision for which the hooks have no result yet, or 0.
func (g *Gate) Due() manifest.Revision {
	if g.hooks == nil {
		return 0
	}
	r, _ := g.hooks.state()
	return g.due(r)
}

func (g *Gate) due(r gateway.Record) manifest.Revision {
	if r.Busy() { // the files may have changed without a revision
		return max(1, min(r.Ended().Revision+1, r.Placed.Revision))
	}
	if view, _ := g.View(g.cfg.Tree); view.Revision > r.Placed.Revision {
		return r.Placed.Revision + 1
	}
	return 0
}

// Failed says which of apply and health has failed last, and why. It returns "" if none has.
func (g *Gate) Failed() string {
	if g.hooks == nil {
		return ""
	}
	r, _ := g.hooks.state()
	return failure(r)
}

func failure(r gateway.Record) string {
	switch {
	case r.Apply.Failed():
		return "apply has failed: " + outcomeOf(r.Apply).text()
	case r.Health.Failed():
		return "the gateway is not healthy: " + outcomeOf(r.Health).text()
	}
	return ""
}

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
	if g.Status().Refused != nil {
		hooks = append(hooks, "check")
	}
	g.again.Send()
	if g.hooks == nil {
		return hooks
	}
	failed := false
	g.hooks.with(func(t *gateway.Tracker) { failed = t.Retry(time.Now()) })
	g.hooks.wake.Send()
	if failed && g.hooks.commands().cfg.Hooks.Apply != "" {
		hooks = append(hooks, string(gateway.Apply))
	}
	if failed && g.hooks.commands().cfg.Hooks.Health != "" {
		hooks = append(hooks, string(gateway.Health))
	}
	return hooks
}

// Placed reports that files of the tree were changed. A *syncer.Syncer does not need to call it.
func (g *Gate) Placed() {
	if g.hooks != nil {
		g.hooks.reports.Add(1)
		g.hooks.wake.Send()
	}
}

// Recheck checks a refused revision again.
func (g *Gate) Recheck(ctx context.Context) error {
	g.again.Send()
	return ctx.Err()
}
