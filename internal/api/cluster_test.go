package api

import (
	"strings"
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// Members may send commands of every format that this version knows.
func TestCommandsOfEveryKnownFormatAreForwarded(t *testing.T) {
	for format := range uint32(machine.MaxFormat + 2) {
		known := format >= machine.Format && format <= machine.MaxFormat
		if err := allowed("n-1", &pb.Command{Format: format, Do: &pb.Command_Noop{Noop: &pb.Noop{}}}); (err == nil) != known {
			t.Errorf("format %d: %v", format, err)
		}
	}
}

// Only the leader may raise the format or let a new CA sign.
func TestMembersMayNotDecideForTheLeader(t *testing.T) {
	for _, cmd := range []*pb.Command{
		{Do: &pb.Command_SetFormat{SetFormat: &pb.SetFormat{Format: 99}}},
		{Do: &pb.Command_UseAuthority{UseAuthority: &pb.UseAuthority{Fingerprint: "x"}}},
	} {
		cmd.Format = machine.MaxFormat
		if err := allowed("n-1", cmd); err == nil || !strings.Contains(err.Error(), "leader") {
			t.Errorf("%v: %v", cmd, err)
		}
	}
}
