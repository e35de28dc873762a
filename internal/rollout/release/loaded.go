package release

import (
	"context"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/manifest"
)

// Joining reports whether the files from before a join are still to be judged.
func (g *Gate) Joining() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.facts.Joining
}

// Loaded returns the revision that the gateway runs, given that of the disk. A stopped gateway counts as having
// the files on the disk, because it reads them at its start, and may be waiting for /readyz before that.
func (g *Gate) Loaded(ctx context.Context, placed manifest.Revision) manifest.Revision {
	record := g.record()
	newSinceHealth := record.Health != nil && record.Health.At.Before(record.Filled)
	if newSinceHealth && record.Apply.Failed() {
		record.Loaded.Revision = 0 // an earlier installation has loaded that
	}
	if g.hooks == nil || record.Loaded.Revision >= placed {
		return placed
	}

	commands := g.commands()
	process, _ := vfs.Pass(g.mount, "read", func() (planner.Process, error) { // unknown if the pid file hangs
		return commands.findProcess(ctx), nil
	}, nil)

	blocked := g.Waits().Stuck().At(planner.Load).Lasts()
	reloadsSoon := commands.cfg.Hooks.Apply != "" && !record.Apply.Failed() && !blocked
	if process == planner.Running || process != planner.Stopped && reloadsSoon {
		return record.Loaded.Revision
	}
	return placed
}
