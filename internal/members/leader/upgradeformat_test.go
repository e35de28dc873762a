package leader

import (
	"context"
	"log/slog"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// formatFake is a log with members and an active format.
type formatFake struct {
	formatLog
	members []cluster.Member
	active  uint32
	applied []*pb.Command
}

func (f *formatFake) Members() []cluster.Member { return f.members }

func (f *formatFake) Leader() (cluster.NodeID, bool) { return "n-1", true }

func (f *formatFake) Format() uint32 { return f.active }

func (f *formatFake) ApplyLocal(_ context.Context, cmd *pb.Command) (*pb.Outcome, uint64, error) {
	f.applied = append(f.applied, cmd)
	return &pb.Outcome{}, 1, nil
}

func TestFormatIsRaisedOnlyWhenThereIsSomethingToRaise(t *testing.T) {
	log := &formatFake{active: machine.MaxFormat, members: []cluster.Member{{ID: "n-1", Format: machine.MaxFormat + 1}}}
	u := &FormatUpgrade{Self: "n-1", Log: log, Logger: slog.New(slog.DiscardHandler)}
	if err := u.step(t.Context()); err != nil || len(log.applied) > 0 {
		t.Errorf("%v, %v", log.applied, err)
	}
}
