package release

import (
	"time"

	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/manifest"
)

// If a gateway fails with new files of two trees, the main tree's change is taken back first. The other one is then tried
// alone, because a certificate is rarely the cause, and an authority issues only a few.

// blameTimeout bounds the wait for the main tree, in addition to the time that health may take.
const blameTimeout = time.Minute

// blamesMain reports whether the failure of a change on trial may be that of a change of the main tree.
func (g *Gate) blamesMain(own gateway.Record) bool {
	if g.cfg.Hooks.SharedWith == "" || failure(own) == "" || !g.onTrial() {
		return false
	}
	main := g.hooks.mainTree()
	if main == nil || time.Since(own.Failure.Since) > blameTimeout+main.cfg.Hooks.Patience() {
		return false
	}
	record, waits := main.hooks.state()
	v, _ := main.Log.View(main.cfg.Tree)
	unplaced := len(main.commitsIn(record.Placed.Revision, v.ReleasedTo(g.cfg.Self))) > 0
	return waits == "" && isSuspect(g.cfg.Self, v.Rollout, record, unplaced)
}

// isSuspect reports whether a tree has a change on trial that has not proved healthy, or is still recovering from one.
func isSuspect(self string, r *manifest.Rollout, record gateway.Record, unplaced bool) bool {
	undecided := unplaced || record.Busy() && record.Healthy.Generation < record.Placed.Generation
	if r != nil && r.UpTo(self) > r.Base {
		return r.State != manifest.RolloutPaused && (undecided || record.Failure.Lasts())
	}
	return undecided && record.Failure.Lasts()
}

// retrySiblings runs the failed hooks of the other trees again if the main tree is about to end a failure.
func (r *hookRunner) retrySiblings() {
	if record, _ := r.state(); r.cfg.Hooks.SharedWith != "" || !record.Failure.Lasts() {
		return
	}
	for _, o := range r.siblings() {
		o.hooks.with(func(t *gateway.Tracker) { t.Retry(time.Now()) })
	}
}
