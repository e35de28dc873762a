package report

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/manifest"
)

// Acknowledge tells the other members about each revision as soon as the gateway has loaded it,
// until ctx ends. A cluster without observers needs none of that, because its members ask each other.
func (r *Report) Acknowledge(ctx context.Context) error {
	pulse.Idle(ctx) // a tree may wait for days, and reports that itself
	var told manifest.Revision
	return await.Follow(ctx, r.Log.Watch, func() <-chan time.Time {
		if rev := r.Log.Revision(); rev > told && slices.ContainsFunc(r.Log.Members(), isObserver) {
			if _, err := r.WaitApplied(ctx, rev); err == nil {
				told = rev
				r.Trees.Refresh(ctx)
				r.Peers.Acknowledge()
			}
		}
		return nil
	})
}

func isObserver(m cluster.Member) bool { return m.Role == cluster.Follower }
