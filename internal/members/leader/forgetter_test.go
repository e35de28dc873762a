package leader

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/raftstore/term"
)

// machineLog applies commands to a machine at once.
type machineLog struct {
	term.Log
	*machine.Machine
}

func (l machineLog) Barrier(context.Context) error { return nil }

func (l machineLog) ApplyLocal(_ context.Context, cmd *pb.Command) (*pb.Outcome, uint64, error) {
	return l.Apply(cmd), 0, nil
}

func (l machineLog) Forget(_ context.Context, id cluster.NodeID) error {
	forget := &pb.Command_ForgetMember{ForgetMember: &pb.ForgetMember{Id: string(id)}}
	return machine.OutcomeErr(l.Apply(&pb.Command{Format: l.Format(), Do: forget}))
}

func TestADeadMemberOfAnOldVersionIsForgottenAndRevokesNothing(t *testing.T) {
	log, logger := machineLog{Machine: machine.NewMachine()}, slog.New(slog.DiscardHandler)
	for _, cmd := range []*pb.Command{
		{Do: &pb.Command_PutMember{PutMember: &pb.PutMember{Member: &pb.Member{Id: "n-1", Name: "new", Format: machine.MaxFormat}}}},
		{Do: &pb.Command_PutMember{PutMember: &pb.PutMember{Member: &pb.Member{Id: "n-2", Name: "old", Format: 4}}}},
		{Do: &pb.Command_SetFormat{SetFormat: &pb.SetFormat{Format: 4}}},
		{Do: &pb.Command_PutToken{PutToken: &pb.PutToken{Id: "k-1", SecretDigest: make([]byte, 32), ExpiresNs: 1, Uses: 1}}},
	} {
		cmd.Format = machine.Format
		if err := machine.OutcomeErr(log.Apply(cmd)); err != nil {
			t.Fatal(err)
		}
	}
	silence := map[string]time.Duration{}
	f := &Forgetter{
		Log: log, Logger: logger, ForgetAfter: func() time.Duration { return time.Hour },
		Silence: func(m cluster.Member) time.Duration { return silence[m.Name] },
	}
	for _, c := range []struct {
		silence time.Duration
		format  uint32
		members int
	}{{time.Hour - 1, 4, 2}, {time.Hour, machine.MaxFormat, 1}} {
		silence["old"] = c.silence
		for _, step := range []func(context.Context) error{f.step, (&FormatUpgrade{Log: log, Logger: logger}).step, f.step} {
			if err := step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if log.Format() != c.format || len(log.Members()) != c.members || len(log.Tokens(0)) != 1 || log.Removed("n-2") {
			t.Errorf("after %s: format %d, members %v, tokens %v", c.silence, log.Format(), log.Members(), log.Tokens(0))
		}
	}
}
