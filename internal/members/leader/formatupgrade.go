package leader

import (
	"context"
	"log/slog"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/raftstore/term"
)

// formatLog is what FormatUpgrade needs of the log.
type formatLog interface {
	term.Log
	Members() []cluster.Member
	applierLog
}

// FormatUpgrade raises the format of the log as soon as every member has announced that
// it understands the next one.
type FormatUpgrade struct {
	Self   cluster.NodeID
	Log    formatLog
	Logger *slog.Logger
}

// Run works until ctx ends.
func (u *FormatUpgrade) Run(ctx context.Context) error {
	const failure = "cannot raise the log's format now"
	return term.Each(ctx, u.Self, u.Log, time.Now, whileLeading(0, u.step, u.Logger, slog.LevelDebug, failure))
}

func (u *FormatUpgrade) step(ctx context.Context) error {
	active := u.Log.Format()
	to, _ := NextFormat(active, machine.MaxFormat, u.Log.Members())
	if to <= active {
		return nil
	}
	err := commitAsLeader(ctx, u.Log, &pb.Command{Do: &pb.Command_SetFormat{SetFormat: &pb.SetFormat{Format: to}}})
	if err == nil {
		// This is the first command in the new format. An older program finds it when it
		// starts (raftstore.Peek), and refuses the log.
		err = commitAsLeader(ctx, u.Log, &pb.Command{Do: &pb.Command_Noop{Noop: &pb.Noop{}}})
	}
	if err == nil {
		u.Logger.Info("every member understands a newer format of the log: it is used from now on; older versions cannot take part any more", "from", active, "to", to)
	}
	return err
}
