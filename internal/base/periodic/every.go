package periodic

import (
	"context"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/pulse"
)

// Rest is the shortest interval of a loop on a node at rest. Members exchange their states that often, so the process wakes anyway.
const Rest = time.Second

// Next returns a channel that delivers when the clock next shows a multiple of interval. So all
// background work wakes the process at the same moments. Waking costs more than most of that work.
func Next(interval time.Duration) <-chan time.Time { return time.After(UntilNext(interval)) }

// UntilNext returns the time until then. It is at most interval, however the clock is set.
func UntilNext(interval time.Duration) time.Duration {
	now := time.Now()
	return interval - now.Sub(now.Truncate(interval))
}

// Every calls fn at once and then at each Next(interval), until ctx ends. The loop counts as stuck if a call
// takes longer than pulse.Short. A function that may take longer calls pulse.Busy itself.
func Every(ctx context.Context, interval time.Duration, fn func()) {
	_ = UntilError(ctx, interval, func() error { fn(); return nil })
}

// UntilError is like Every, but also ends when fn fails, and returns that error. It returns nil when ctx ends.
func UntilError(ctx context.Context, interval time.Duration, fn func() error) error {
	for ctx.Err() == nil {
		pulse.Busy(ctx, pulse.Short)
		err := fn()
		pulse.Idle(ctx)
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-Next(interval):
		}
	}
	return nil
}

// InBackground starts a task. stop ends its context and waits for it, and may be called again.
func InBackground(ctx context.Context, task func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { task(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}
