package await

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// Poll calls done at an interval, until it returns true or ctx ends.
func Poll(ctx context.Context, interval time.Duration, done func() bool) error {
	for !done() {
		if err := For(ctx, interval); err != nil {
			return err
		}
	}
	return nil
}

// PollWithin is like Poll, but also ends after a timeout. The context that done gets ends with that timeout.
func PollWithin(ctx context.Context, timeout, interval time.Duration, done func(context.Context) bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return Poll(ctx, interval, func() bool { return done(ctx) })
}

// Success calls try at an interval, until it succeeds or ctx ends. The error wraps the last failure and that of ctx.
func Success(ctx context.Context, interval time.Duration, try func() error) error {
	for failure := try(); failure != nil; failure = try() {
		if err := For(ctx, interval); err != nil {
			return fmt.Errorf("%w: %w", failure, err)
		}
	}
	return nil
}

// Change calls done after each change, until it returns true or ctx ends.
// next returns the channel of the next change. It is called before done, so that no change is missed.
func Change(ctx context.Context, next func() <-chan struct{}, done func() bool) error {
	for changed := next(); !done(); changed = next() {
		if !Next(ctx, changed, nil) {
			return ctx.Err()
		}
	}
	return nil
}

// Watch is like Change, for a subscription that must be ended, such as that of the log.
func Watch(ctx context.Context, watch func() (<-chan struct{}, func()), done func() bool) error {
	changed, stop := watch()
	defer stop()
	return Change(ctx, func() <-chan struct{} { return changed }, done)
}

// Follow calls step now and after each change of a subscription, until ctx ends. It then returns nil.
// step may return the channel of a timer, to be called again without a change.
func Follow(ctx context.Context, watch func() (<-chan struct{}, func()), step func() <-chan time.Time) error {
	changed, stop := watch()
	defer stop()
	return Repeat(ctx, changed, step)
}

// Repeat is like Follow, for a channel that needs no subscription. That channel may be nil.
func Repeat(ctx context.Context, wake <-chan struct{}, step func() <-chan time.Time) error {
	for Next(ctx, wake, step()) {
	}
	return nil
}

// Next waits for a signal or a timer, and reports whether one came before the end of ctx. Either channel may be nil.
func Next(ctx context.Context, wake <-chan struct{}, timer <-chan time.Time) bool {
	select {
	case <-ctx.Done():
		return false
	case <-wake:
	case <-timer:
	}
	return true
}

// Send sends a value, and reports whether the channel took it before the end of ctx.
func Send[T any](ctx context.Context, ch chan<- T, value T) bool {
	select {
	case ch <- value:
		return true
	case <-ctx.Done():
		return false
	}
}

// Offer sends a value if the channel can take it at once, and otherwise drops it.
func Offer[T any](ch chan<- T, value T) {
	select {
	case ch <- value:
	default:
	}
}

// Values yields the values of a channel until it is closed or ctx ends.
func Values[T any](ctx context.Context, ch <-chan T) iter.Seq[T] {
	return func(yield func(T) bool) {
		for {
			select {
			case value, open := <-ch:
				if !open || !yield(value) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// IsClosed reports whether a channel that carries no values is closed.
func IsClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// All calls fn for all items at the same time, and returns the results in the order of the items.
func All[T, R any](items []T, fn func(T) R) []R {
	results := make([]R, len(items))
	var calls sync.WaitGroup
	for i, item := range items {
		calls.Go(func() { results[i] = fn(item) })
	}
	calls.Wait()
	return results
}

// Each calls fn for all items at the same time. The first error ends the context of the other calls, and is returned.
func Each[T any](ctx context.Context, items []T, fn func(context.Context, T) error) error {
	calls, ctx := errgroup.WithContext(ctx)
	for _, item := range items {
		calls.Go(func() error { return fn(ctx, item) })
	}
	return calls.Wait()
}

// Within runs f and reports whether it returned in time. If not, f continues in its goroutine.
func Within(limit time.Duration, f func()) bool {
	back := make(chan struct{})
	go func() {
		defer close(back)
		f()
	}()
	select {
	case <-back:
		return true
	case <-time.After(limit):
		return false
	}
}
