package term

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
)

const (
	// dutyInterval is how often a duty is done although the log has not changed.
	dutyInterval = time.Second
	// CommitWithin bounds a command that the leader commits, and a change of Raft's
	// membership.
	CommitWithin = 5 * time.Second
)

// Log says which node leads.
type Log interface {
	Leader() (cluster.NodeID, bool)
	Watch() (ch <-chan struct{}, stop func())
}

// Each calls duty when the log has changed, and once a second, until ctx ends.
//
// since is when this node began to lead. It is zero while this node does not lead, so
// that a duty can forget what it remembered as the leader. A new leader may have been cut
// off before. So a member counts as silent from since on at the earliest.
func Each(ctx context.Context, self cluster.NodeID, log Log, now func() time.Time, duty func(ctx context.Context, since time.Time)) error {
	return EachAnd(ctx, nil, self, log, now, duty)
}

// EachAnd is Each, and also calls duty when wake is readable.
func EachAnd(ctx context.Context, wake <-chan struct{}, self cluster.NodeID, log Log, now func() time.Time,
	duty func(ctx context.Context, since time.Time),
) error {
	ch, stop := log.Watch()
	defer stop()
	var since time.Time
	for {
		switch leader, ok := log.Leader(); {
		case !ok || leader != self:
			since = time.Time{}
		case since.IsZero():
			since = now()
		}
		pulse.Busy(ctx, pulse.Short)
		duty(ctx, since)
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-periodic.Next(dutyInterval):
		case <-ch:
		case <-wake:
		}
	}
}
