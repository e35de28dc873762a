package periodic

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/pulse"
)

// Every calls fn at once and then at each interval, until ctx ends. The loop counts as stuck if a call
// takes longer than pulse.Short. A function that may take longer calls pulse.Busy itself.
func Every(ctx context.Context, interval time.Duration, fn func()) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for ctx.Err() == nil {
		pulse.Busy(ctx, pulse.Short)
		fn()
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}
