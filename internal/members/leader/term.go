package leader

import (
	"context"
	"log/slog"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

const (
	// dutyInterval is how often a duty is done although the log has not changed.
	dutyInterval = time.Second
	// CommitWithin bounds a command that the leader commits, and a change of Raft's
	// membership.
	CommitWithin = 5 * time.Second
)

// leaderLog says which node leads.
type leaderLog interface {
	Leader() (cluster.NodeID, bool)
	Watch() (ch <-chan struct{}, stop func())
}

// eachTerm calls duty when the log has changed, and once a second, until ctx ends.
//
// since is when this node began to lead. It is zero while this node does not lead, so
// that a duty can forget what it remembered as the leader. A new leader may have been cut
// off before. So a member counts as silent from since on at the earliest.
func eachTerm(ctx context.Context, self cluster.NodeID, log leaderLog, now func() time.Time, duty func(ctx context.Context, since time.Time)) error {
	return eachTermAnd(ctx, nil, self, log, now, duty)
}

// eachTermAnd is eachTerm, and also calls duty when wake is readable.
func eachTermAnd(ctx context.Context, wake <-chan struct{}, self cluster.NodeID, log leaderLog, now func() time.Time,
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

// whileLeading returns a duty that calls step once this node has led for the grace period, and logs its failures.
func whileLeading(grace time.Duration, step func(context.Context) error, logger *slog.Logger, level slog.Level, failure string,
) func(context.Context, time.Time) {
	return func(ctx context.Context, since time.Time) {
		if since.IsZero() || time.Since(since) < grace {
			return
		}
		if err := step(ctx); err != nil && ctx.Err() == nil {
			logger.Log(ctx, level, failure, "err", err)
		}
	}
}

// applierLog is the log as a leader writes to it, without forwarding.
type applierLog interface {
	Format() uint32
	ApplyLocal(ctx context.Context, cmd *pb.Command) (*pb.Outcome, uint64, error)
}

// commitAsLeader commits a command in the active format if this node still leads. It also fails if the cluster refuses the command.
func commitAsLeader(ctx context.Context, log applierLog, cmd *pb.Command) error {
	ctx, cancel := context.WithTimeout(ctx, CommitWithin)
	defer cancel()
	cmd.Format = log.Format()
	out, _, err := log.ApplyLocal(ctx, cmd)
	if err != nil {
		return err
	}
	return machine.OutcomeErr(out)
}
