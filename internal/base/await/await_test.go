package await

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestChangeSeesAChangeDuringTheTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var changes Broadcast
		calls := 0
		err := Change(t.Context(), changes.Next, func() bool {
			changes.Send()
			calls++
			return calls == 3
		})
		if err != nil || calls != 3 {
			t.Fatalf("%d calls, %v", calls, err)
		}
	})
}

func TestPollWithinEndsAtTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		err := PollWithin(t.Context(), 5*time.Second, 2*time.Second, func(context.Context) bool { calls++; return false })
		if !errors.Is(err, context.DeadlineExceeded) || calls != 3 {
			t.Fatalf("%d calls, %v", calls, err)
		}
	})
}

func TestAllRunsInParallelAndKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun, delays := time.Now(), []time.Duration{3, 1, 2}
		ended := All(delays, func(d time.Duration) time.Duration { return (<-time.After(d)).Sub(begun) })
		if !slices.Equal(ended, delays) {
			t.Fatal(ended)
		}
	})
}

func TestPollWithinEndsACallThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		err := PollWithin(t.Context(), 5*time.Second, time.Second, func(ctx context.Context) bool {
			<-ctx.Done()
			return false
		})
		if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || took != 5*time.Second {
			t.Errorf("it has ended after %s with %v", took, err)
		}
	})
}
