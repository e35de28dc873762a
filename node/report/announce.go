package report

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/pulse"
)

const (
	// readyInterval is how often a ready node checks that it still is. A node that is starting
	// checks more often, so that the others soon stop warning about it.
	readyInterval   = time.Second
	unreadyInterval = 200 * time.Millisecond
	// maxReason bounds the bytes of the reason in a hello.
	maxReason = 200
)

// announcedReadiness is what a hello says about /readyz. A hello must not wait for the trees.
type announcedReadiness struct{ reason atomic.Pointer[string] }

// AnnounceReadiness keeps the readiness in this node's hellos current until ctx ends.
func (r *Report) AnnounceReadiness(ctx context.Context) error {
	for {
		pulse.Busy(ctx, pulse.Short)
		reason, interval := firstReason(r.Unready()), readyInterval
		r.announced.reason.Store(&reason)
		if reason != "" && time.Since(r.Started) < time.Minute {
			interval = unreadyInterval
		}
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(interval):
		}
	}
}

// announcedUnready returns why this node was last found not ready, or "" if it was ready.
func (r *Report) announcedUnready() string {
	switch reason := r.announced.reason.Load(); {
	case reason != nil:
		return *reason
	case r.Visit: // it has no /readyz
		return ""
	}
	return "its daemon is starting"
}

func firstReason(reasons []string) string {
	if len(reasons) == 0 {
		return ""
	}
	return cluster.PlainText(reasons[0], maxReason)
}
