package report

import (
	"context"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/pulse"
)

// Acknowledge tells the other members about each revision as soon as the gateway has loaded it,
// until ctx ends. A cluster without observers needs none of that, because its members ask each other.
func (r *Report) Acknowledge(ctx context.Context) error {
	changed, stop := r.Log.Watch()
	defer stop()
	pulse.Idle(ctx) // a tree may wait for days, and reports that itself
	for told := manifest.Revision(0); ; {
		if rev := r.Log.Revision(); rev > told && slices.ContainsFunc(r.Log.Members(), isObserver) {
			if _, err := r.WaitApplied(ctx, rev); err == nil {
				told = rev
				r.Trees.Refresh(ctx)
				r.Peers.Acknowledge()
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

func isObserver(m cluster.Member) bool { return m.Role == cluster.Follower }
