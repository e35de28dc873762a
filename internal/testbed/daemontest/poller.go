package daemontest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
)

const firstInterval = 5 * time.Millisecond

// Poller repeats a check at growing intervals until it passes.
type Poller struct {
	// MaxInterval limits the growth of the interval.
	MaxInterval time.Duration
	// IdleFactor extends each interval to this multiple of the time that the check took.
	// That leaves most of a slow processor to the daemons.
	IdleFactor int
}

// Poll calls check until it returns nil. After the timeout, or when ctx ends, it returns the last error.
func (p Poller) Poll(ctx context.Context, timeout time.Duration, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	interval := backoff.Backoff{First: firstInterval, Max: p.MaxInterval}
	for {
		start := time.Now()
		err := check()
		if err == nil {
			return nil
		}
		if ended := await.For(ctx, max(interval.Next(), time.Duration(p.IdleFactor)*time.Since(start))); ended != nil {
			return fmt.Errorf("%w (%w)", err, ended)
		}
	}
}

// Eventually is like Poll, but fails the test after the timeout. It returns how long it waited.
func (p Poller) Eventually(t testing.TB, timeout time.Duration, what string, check func() error) time.Duration {
	t.Helper()
	start := time.Now()
	if err := p.Poll(t.Context(), timeout, check); err != nil {
		t.Fatalf("%s: not within %v: %v", what, timeout, err)
	}
	return time.Since(start)
}
