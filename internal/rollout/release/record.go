package release

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/manifest"
)

// This file answers questions about the record of what the gateway has.

// HasHooks reports whether the settings have apply or health.
func (g *Gate) HasHooks() bool { return g.hooks != nil }

// WaitFollowed waits until the tree has a revision, and the hooks have a result for the files that
// are on the disk then. It also returns if apply cannot run; Status says so.
func (g *Gate) WaitFollowed(ctx context.Context, rev manifest.Revision) error {
	g.awaitWatch(ctx, 0) // the hooks run again if the gateway has started
	return g.waitFollowed(ctx, rev, func() bool { return false })
}

// waitFollowed needs no result of the hooks while isInVain reports true. It calls that under the lock.
func (g *Gate) waitFollowed(ctx context.Context, rev manifest.Revision, isInVain func() bool) error {
	confirmed := func() error {
		return g.awaitFollower(ctx, func(r artifact.Report) time.Time { return r.Awaited })
	}
	if g.hooks == nil {
		return confirmed()
	}

	// A file can be pending without a change of the disk, as after a start of the gateway.
	var both errgroup.Group
	both.Go(confirmed)
	both.Go(func() error {
		return g.await(ctx, rev, func(t *planner.Tracker, files planner.Files) bool {
			return isInVain() || t.Answered(files) && !g.facts.Passing() // a resync ends next
		})
	})
	return both.Wait()
}

// await waits until the tree has a revision, and done accepts the files that are on the disk then.
func (g *Gate) await(ctx context.Context, rev manifest.Revision, done func(*planner.Tracker, planner.Files) bool) error {
	t := g.facts.Tracker
	if err := g.refresh(ctx); err != nil {
		return err
	}
	var files *planner.Files
	return g.until(ctx, func(*planner.Planner) bool {
		if placed := t.Record().Placed; files == nil && placed.Revision >= rev {
			files = &placed
		}
		return files != nil && done(t, *files)
	})
}

// record returns the zero value for a tree without hooks.
func (g *Gate) record() planner.Record {
	if g.hooks == nil {
		return planner.Record{}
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

func outcomeOf(r *planner.Run) *Outcome {
	if r == nil {
		return nil
	}
	return &Outcome{OK: r.OK, Why: r.Why, Output: r.Output, At: r.At, Seconds: r.Seconds, Revision: uint64(r.Files.Revision)}
}
