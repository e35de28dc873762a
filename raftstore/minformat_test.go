package raftstore

import (
	"errors"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

func TestALogBelowTheMinimumTakesOnlyTheStepsOfAnUpgrade(t *testing.T) {
	const minimum = 9
	s := &Store{cfg: Config{MinFormat: minimum}, machine: machine.NewMachine()}
	apply := func(cmd *pb.Command) {
		t.Helper()
		if err := s.checkFormat(cmd); err != nil {
			t.Fatal(err)
		}
		cmd.Format = s.machine.Format()
		if err := machine.OutcomeErr(s.machine.Apply(cmd)); err != nil {
			t.Fatal(err)
		}
	}
	apply(putMember("n-1", minimum))
	apply(putMember("n-2", minimum-1))
	apply(raiseFormat(minimum - 1))

	err := s.checkFormat(putTree("server"))
	if !errors.Is(err, cluster.ErrNotCommitted) || !strings.Contains(err.Error(), "upgrade and start "+member("n-2").Name+",") {
		t.Errorf("beside an old member: %v", err)
	}

	apply(removeMember("n-2"))
	apply(raiseFormat(minimum))
	apply(putTree("server"))
}
