package release

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/internal/policy/repair"
	"github.com/gatesync/gatesync/manifest"
)

// With rollout.author_first, an edit begins a rollout that this node ends as soon as its gateway is healthy.
// An open rollout delays the edits of all other nodes. So an edit that the gateway cannot try now is not
// committed at all, but held like one that the check refuses.

const (
	// restTimeout is how long a rollout waits for a tree to rest. Then the revisions pass one by one.
	restTimeout = 2 * time.Second
	passTimeout = 5 * time.Second
)

// Check implements syncer.Check.
func (g *Gate) Check(ctx context.Context, changes, refused []manifest.Change) (pass []manifest.Change, why string, err error) {
	if onlyChallenges(changes) {
		return changes, "", nil
	}
	defer func() {
		if why != "" {
			g.accepted.Store(nil)
		}
	}()
	with, why := g.holdsHalf(time.Now(), changes, refused)
	if why != "" {
		return nil, repair.AwaitsPair + ": " + why, nil
	}
	var written *period
	if g.hasSiblings() {
		written = g.writtenIn(slices.Concat(changes, with))
		g.proposing.Store(written)
		defer func() {
			if why != "" || err != nil {
				g.proposing.CompareAndSwap(written, nil)
			}
		}()
	}
	if pass, why, err = g.checkEdits(ctx, changes, with); why != "" || err != nil {
		return pass, why, err
	}
	g.noteAccepted(pass)
	if g.awaitEarlier(ctx, written); !g.triesEdits() {
		return pass, "", nil
	}
	if why, err = g.whyUntried(ctx, pass); why != "" && g.cfg.OthersServe() {
		return nil, repair.Untried + why, nil
	}
	return pass, "", err
}

func (g *Gate) triesEdits() bool { return g.cfg.AuthorFirst && g.hooks != nil }

// whyUntried says why the gateway cannot try some edits now, or returns "".
func (g *Gate) whyUntried(ctx context.Context, edits []manifest.Change) (string, error) {
	r := g.hooks
	if view, _ := g.View(g.cfg.Tree); view.Manifest == nil || view.Manifest.Len() == 0 {
		return "", nil // the first import
	}
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case <-r.started:
	}
	disk, err := r.disk.Placement(ctx)
	switch {
	case err != nil:
		return "", err
	case disk.Refused != "" && !slices.ContainsFunc(edits, func(c manifest.Change) bool { return c.Path == disk.Refused }):
		return "it is not reloaded while " + gateway.Obstacle(disk), nil
	case disk.Missing > 0:
		return "it is not reloaded while deletions are held", nil
	}
	if why := r.siblingObstacle(ctx); why != "" {
		return "it is not reloaded while " + why, nil
	}
	record, _ := r.state()
	probe := gateway.Run{OK: true}
	if r.commands().cfg.Hooks.Health != "" {
		probe = r.commands().probe(ctx)
	} else {
		probe.Process = r.commands().process(ctx)
	}
	switch {
	case probe.Process == gateway.Stopped:
		return "it does not run", nil
	case g.onTrial() && disk.Uncommitted == 0: // the edit may correct the change that is on trial
		return "", nil
	case !probe.OK:
		return "it is not healthy: " + outcomeOf(&probe).text(), nil
	case record.Apply.Failed() && record.Failure.Process != gateway.Stopped:
		return failure(record), nil
	}
	return "", nil
}

// vouch lets other nodes have what this gateway is healthy with, until ctx ends.
func (g *Gate) vouch(ctx context.Context) {
	var since time.Time // of the present rollout
	var base manifest.Revision
	var offered gateway.Files
	var announced uint64 // the generation with which the other trees were checked
	for {
		next := g.hooks.changed.Next() // also after each change of the log
		var again <-chan time.Time
		if r := g.ownTrial(); r != nil {
			if since.IsZero() || r.Base != base {
				since, base = time.Now(), r.Base
			}
			g.pass(ctx, time.Since(since) >= restTimeout)
			again = time.After(restTimeout / 4)
		}
		var healthy gateway.Files
		g.hooks.with(func(t *gateway.Tracker) {
			if g.cfg.AuthorFirst && t.RunsUncommitted() {
				healthy = t.Record().Healthy
			}
		})
		if healthy.Generation > offered.Generation {
			g.offerUntried(ctx)
		}
		offered = healthy
		if record, _ := g.hooks.state(); record.Placed.Generation > announced {
			announced = record.Placed.Generation
			g.recheckSiblings(ctx)
		}
		select {
		case <-ctx.Done():
			return
		case <-next:
		case <-again:
		}
	}
}

// offerUntried has the held edits checked again.
func (g *Gate) offerUntried(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	_ = g.hooks.disk.Notice(ctx) // the tree also rechecks them at intervals
}

// ownTrial returns the rollout that waits for this gateway alone, or nil.
func (g *Gate) ownTrial() *manifest.Rollout {
	v, _ := g.Log.View(g.cfg.Tree)
	if r := v.Rollout; r != nil && r.Rules.AuthorFirst && r.State != manifest.RolloutReturning && r.UpTo(g.cfg.Self) > r.Base {
		return r
	}
	return nil
}

// pass releases the revisions with which the gateway is healthy. Unless overdue is set, the tree must be at rest.
func (g *Gate) pass(ctx context.Context, overdue bool) {
	r := g.ownTrial()
	if r == nil || g.cfg.Pass == nil {
		return
	}
	var rev manifest.Revision
	var exact bool
	g.hooks.with(func(t *gateway.Tracker) { rev, exact = t.Proven(r.Base) })
	if rev = min(rev, r.UpTo(g.cfg.Self)); rev <= r.Base || !overdue && (!exact || rev < r.UpTo(g.cfg.Self)) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	if err := g.cfg.Pass(ctx, rev); err != nil {
		g.cfg.Logger.Debug("cannot release a change to the other nodes yet", "tree", g.cfg.Tree, "err", err)
	}
}
