package oldernode

import (
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestNodeState(t *testing.T) {
	half, refused := &pb.TreeState{HeldWhat: `"a.crt" (waits for the other file of its pair)`}, &pb.TreeState{HeldWhat: `"a.crt" (check)`}
	full := &pb.NodeState{Stuck: []string{"the data directory cannot be written (no space)"}, Trees: []*pb.TreeState{half, refused}}
	slow := &pb.NodeState{Stuck: []string{"log has been stuck for 3m"}}
	NodeState(full)
	NodeState(slow)
	if !full.GetUnwritable() || slow.GetUnwritable() || half.GetHeldHalves() != 1 || refused.GetHeldHalves() != 0 {
		t.Errorf("got %v and %v", full, slow)
	}
}

func TestAHeadlineEndsBeforeTheReason(t *testing.T) {
	if got := TreeHeadline([]string{"tree a: apply cannot run, because of b: c", "tree d: e"}); got != "tree a: apply cannot run" {
		t.Errorf("from an older daemon: %q", got)
	}

	older := &pb.TreeState{Stays: "it is pinned at revision 3: see the log"}
	newer := &pb.TreeState{Stays: "reworded, because: x", StaysHeadline: "reworded, because"}
	TreeState(older)
	TreeState(newer)
	if older.GetStaysHeadline() != "it is pinned at revision 3" || newer.GetStaysHeadline() != "reworded, because" {
		t.Errorf("from members: %q and %q", older.GetStaysHeadline(), newer.GetStaysHeadline())
	}
}

func TestAnOlderDrainedMemberPointsToTheUndo(t *testing.T) {
	s := &pb.NodeState{Unready: "this node is drained: see `gatesync drain`"}
	NodeState(s)
	if !s.GetDrained() || s.GetUnready() != "this node is drained: `gatesync drain --undo` ends that" {
		t.Errorf("got %v", s)
	}
}
