package release

import (
	"cmp"
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
	"github.com/gatesync/gatesync/internal/rollout/planner"
)

// knockInterval is the pause between two connections to a new backend that refuses them.
const knockInterval = 250 * time.Millisecond

// awaitBackends keeps the gateway from loading a change on trial while its new backend refuses connections.
// That backend gets as much time to start as health would give it. Unless the reload may begin, the run is the result of apply.
func (r *hookRunner) awaitBackends(ctx context.Context, next *webprobe.Config) (run planner.Run, mayLoad bool) {
	began, placed := time.Now(), r.gate.record().Placed.Generation
	for next != nil && r.gate.mayHoldBack() && !r.wasOvertaken() {
		err := r.sites.Knock(platform.With(ctx, r.cfg.Host), *next)
		if err == nil {
			break
		}

		// The time counts across the runs of apply, which a busy file begins anew all the time.
		r.refusedSince = cmp.Or(r.refusedSince, began)
		if time.Since(r.refusedSince) >= r.cfg.Hooks.Patience() {
			why := err.Error() + ", so the gateway was not reloaded"
			return r.runOf(ctx, Outcome{At: began, Seconds: time.Since(began).Seconds(), Why: why}), false
		}

		interrupted := await.For(ctx, knockInterval) != nil || r.gate.refresh(ctx) != nil
		if interrupted || r.gate.record().Placed.Generation != placed { // the newer files may correct it
			return planner.Run{Postponed: true}, false
		}
	}

	r.refusedSince = time.Time{}
	return planner.Run{}, true
}

func (g *Gate) mayHoldBack() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.planner().MayHoldBack()
}
