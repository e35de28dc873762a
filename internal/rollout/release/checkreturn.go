package release

import (
	"context"
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// isWayBack reports whether files that the check has refused are taken all the same. That is so if the gateway
// has run them, and the check also refuses the present ones. It then reads the live tree or is broken, and
// would keep a bad change for ever.
func (g *Gate) isWayBack(ctx context.Context, to *manifest.Manifest) bool {
	present, known := g.View(g.cfg.Tree)
	if !known || same(present.Manifest, to) || !g.hasRun(to, present.Revision) {
		return false
	}

	o, err := g.try(ctx, present.Manifest)
	return err == nil && !o.OK
}

// hasRun reports whether some files are those that the gateway has last loaded, or was last healthy with.
// Those before the present ones count too, because a reload that only sends a signal also succeeds with a typo.
func (g *Gate) hasRun(files *manifest.Manifest, present manifest.Revision) bool {
	newest, _ := g.Log.View(g.cfg.Tree)
	record := g.record()
	revisions := []manifest.Revision{record.Loaded.Revision, record.Healthy.Revision}

	g.mu.Lock()
	previous := g.previous
	g.mu.Unlock()
	// After a restart only the log tells. That guess permits no new commit, for which an operator has --no-check.
	if isCommitted := same(newest.Manifest, files); previous == 0 && isCommitted {
		previous = g.beforeLastCommit(present)
	}
	revisions = append(revisions, previous)

	for _, rev := range revisions {
		if rev == 0 || rev > newest.Revision {
			continue
		}
		if commits, whole := g.Log.Since(g.cfg.Tree, rev); whole && same(newest.Before(rev, commits).Manifest, files) {
			return true
		}
	}
	return false
}

// running returns the revision that the gateway runs, as far as the hooks tell. The caller holds the lock.
func (g *Gate) running() manifest.Revision {
	if g.cfg.Hooks.Apply == "" {
		return g.released.Revision
	}
	return g.facts.Tracker.Record().Healthy.Revision
}

// beforeLastCommit returns the revision before the commit that has made the present files, or 0.
func (g *Gate) beforeLastCommit(present manifest.Revision) manifest.Revision {
	for _, c := range slices.Backward(g.keptCommits(0, present)) {
		if c.Revision <= present {
			return c.Revision - 1
		}
	}
	return 0
}
