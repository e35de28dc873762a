package periodic

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/pulse"
)

// Every calls fn at once and then at each interval, until ctx ends. The loop counts as stuck if a call
// takes longer than pulse.Short. A function that may take longer calls pulse.Busy itself.
func Every(ctx context.Context, interval time.Duration, fn func()) {
	_ = UntilError(ctx, interval, func() error { fn(); return nil })
}

// UntilError is like Every, but also ends when fn fails, and returns that error. It returns nil when ctx ends.
func UntilError(ctx context.Context, interval time.Duration, fn func() error) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for ctx.Err() == nil {
		pulse.Busy(ctx, pulse.Short)
		err := fn()
		pulse.Idle(ctx)
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	return nil
}
