package leader

import (
	"context"
	"log/slog"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/raftstore/term"
)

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
	ctx, cancel := context.WithTimeout(ctx, term.CommitWithin)
	defer cancel()
	cmd.Format = log.Format()
	out, _, err := log.ApplyLocal(ctx, cmd)
	if err != nil {
		return err
	}
	return machine.OutcomeErr(out)
}
