package release

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deploy"
)

// This file implements deploy.Gate. A deployment is a hold with a record.

// ErrDeploying means that a tree was to be held or released during a deployment.
var ErrDeploying = errors.New("a deployment is in progress: `gatesync deploy commit` or `gatesync deploy abort` ends it")

// BeginDeployment holds the tree at the revision that it returns, and suspends its hooks. It waits for a hook that is running.
func (g *Gate) BeginDeployment(ctx context.Context, r deploy.Record) (manifest.Revision, error) {
	base, err := g.holdForDeployment(r)
	if err == nil {
		err = g.awaitIdle(ctx)
	}
	return base, err
}

func (g *Gate) holdForDeployment(r deploy.Record) (manifest.Revision, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	given, ok := g.given()
	switch {
	case g.hold != nil:
		return 0, fmt.Errorf("it is pinned at revision %d: `gatesync hold --end` ends that", g.hold.Revision)
	case !ok:
		return 0, ErrNotRead
	}
	return given.Revision, g.setHold(&Hold{Revision: uint64(given.Revision), Since: time.Now(), Deployment: &r})
}

// Deployment returns the record of the tree's deployment, or nil. The caller must not change it.
func (g *Gate) Deployment() *deploy.Record {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.hold.deployment()
}

// SaveDeployment replaces the record of the tree's deployment. nil ends the hold.
func (g *Gate) SaveDeployment(r *deploy.Record) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.hold.deployment() == nil:
		return nil
	case r == nil:
		return g.setHold(nil)
	}
	return g.setHold(&Hold{Revision: g.hold.Revision, Since: g.hold.Since, Deployment: new(*r)})
}

// DeploymentViews returns the tree as the hold has it, and the newest one. It reports false until the log has them.
func (g *Gate) DeploymentViews() (base, newest manifest.View, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	base, ok = g.newest()
	newest, _ = g.Log.View(g.cfg.Tree)
	return base, newest, ok && g.hold != nil && newest.Revision >= manifest.Revision(g.hold.Revision)
}

// deployment returns the record of a hold that belongs to a deployment, or nil. h may be nil.
func (h *Hold) deployment() *deploy.Record {
	if h == nil {
		return nil
	}
	return h.Deployment
}

// deploymentLimit returns the newest revision that the tree may take during a deployment. Revisions of other trees
// pass, so that commands do not wait for this one. The caller holds the lock.
func (g *Gate) deploymentLimit(newest manifest.Revision) manifest.Revision {
	base, phase := manifest.Revision(g.hold.Revision), g.hold.Deployment.Phase
	if phase == deploy.Committed || newest <= base {
		return newest
	}
	switch commits, whole := g.Log.Since(g.cfg.Tree, base); {
	case !whole && phase == deploy.Aborting: // the history has lost the old files, so the tree gets the newest ones
		return newest
	case !whole:
		return base
	case len(commits) > 0:
		return min(newest, commits[0].Revision-1)
	}
	return newest
}
