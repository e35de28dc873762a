package standby

import (
	"testing"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/lease"
)

func TestATurnEndsWithoutALeader(t *testing.T) {
	var turn releaseTurn
	begin := time.Now()
	if !turn.isRenewed(true, 1, begin) || !turn.isRenewed(true, 2, begin.Add(time.Hour)) {
		t.Error("a turn that is renewed has ended")
	}
	if turn.isRenewed(true, 2, begin.Add(time.Hour+lease.Validity)) {
		t.Error("a turn outlives its lease")
	}
}

func TestAGatewayThatHasGotItsArtifactsCountsAsReturning(t *testing.T) {
	lacking := &pb.Artifacts{Lacks: &pb.LackedArtifacts{Paths: [][]byte{[]byte("shop.car")}}}
	for name, c := range map[string]struct {
		lacked bool
		now    *pb.Artifacts
		want   bool
	}{
		"it has recovered":             {true, &pb.Artifacts{}, true},
		"it still lacks one":           {true, lacking, false},
		"it is out for another reason": {false, &pb.Artifacts{}, false},
	} {
		state := &pb.TreeState{Gateway: &pb.GatewayState{Artifacts: c.now}}
		r := &Restarter{node: Node{Trees: func() []*pb.TreeState { return []*pb.TreeState{state} }}}
		r.NoteLacking(c.lacked)
		if got := r.hasJustRecovered(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
