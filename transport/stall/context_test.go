package stall

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestTimeoutCountsFromTheLastProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		ctx, cancel := WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		child, cancelChild := context.WithCancel(ctx)
		defer cancelChild()

		for range 5 {
			time.Sleep(time.Second)
			Progress(child)
		}
		<-child.Done()
		if took := time.Since(begun); took != 7*time.Second || !errors.Is(child.Err(), context.DeadlineExceeded) {
			t.Errorf("ended after %s with %v", took, child.Err())
		}
	})
}

func TestEndsWithItsParent(t *testing.T) {
	parent, cancelParent := context.WithCancelCause(t.Context())
	ctx, cancel := WithTimeout(parent, time.Hour)
	defer cancel()

	cancelParent(io.EOF)
	<-ctx.Done()
	if !errors.Is(ctx.Err(), context.Canceled) || !errors.Is(context.Cause(ctx), io.EOF) {
		t.Errorf("ended with %v because of %v", ctx.Err(), context.Cause(ctx))
	}
}
