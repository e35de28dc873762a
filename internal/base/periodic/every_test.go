package periodic

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/internal/base/pulse"
)

func TestEveryRunsAtOnceAndReportsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var board pulse.Board
		ctx, done := board.Watch(t.Context(), "scan")
		defer done()
		ctx, cancel := context.WithTimeout(ctx, 2500*time.Millisecond)
		defer cancel()
		stuckLater := func() bool { return len(board.Stuck(time.Now().Add(2*pulse.Short))) > 0 }
		begun := time.Now()
		var calls []time.Duration
		Every(ctx, time.Second, func() {
			calls = append(calls, time.Since(begun))
			if !stuckLater() {
				t.Error("a call that hangs would not be noticed")
			}
		})
		if !slices.Equal(calls, []time.Duration{0, time.Second, 2 * time.Second}) || stuckLater() {
			t.Errorf("calls at %v, stuck while idle: %v", calls, stuckLater())
		}
	})
}

func TestUntilErrorEndsWithTheFirstErrorOrTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		gone, calls, begun := errors.New("gone"), 0, time.Now()
		err := UntilError(ctx, time.Second, func() error {
			if calls++; calls == 3 {
				return gone
			}
			return nil
		})
		if took := time.Since(begun); !errors.Is(err, gone) || took != 2*time.Second {
			t.Errorf("ended after %s with %v, want 2s and %v", took, err, gone)
		}
		if err := UntilError(ctx, time.Second, func() error { return nil }); err != nil {
			t.Errorf("the end of the context gave %v, want nil", err)
		}
	})
}
