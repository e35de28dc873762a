package raftstore

import (
	"context"
	"strings"
	"testing"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// A member whose disk takes nothing gets no vote, because nothing could be committed
// without it.
func TestPromise_Available_AMemberThatStoresNothingGetsNoVote(t *testing.T) {
	t.Parallel()
	onVirtualTime(t, func(t *testing.T, c *testCluster) {
		disks := c.disksThatHang()
		first := c.found(1)[0]
		second := c.open("n-2")
		c.do(first, putMember("n-2", 0))
		c.must(first.AddNonVoter(c.ctx(), "n-2"))
		c.await(second, "caught up", second.CaughtUp)

		open := disks["n-2"].shut()
		t.Cleanup(func() { open(nil) }) // before the stores close
		c.mkdir(first, "before")
		ctx, cancel := context.WithTimeout(c.ctx(), 300*time.Millisecond)
		defer cancel()
		if err := first.Promote(ctx, "n-2"); err == nil || len(first.machine.Voters()) != 1 {
			t.Fatalf("it has a vote: %v, %v", first.machine.Voters(), err)
		}
		c.mkdir(first, "after")

		open(nil)
		ctx = c.ctx()
		for first.Promote(ctx, "n-2") != nil { // Raft sends it the log again after a pause
			if ctx.Err() != nil {
				t.Fatal("it gets no vote although its disk is well again")
			}
		}
		c.agree(first, second)
	})
}

// The leader may decide on a promotion just before an operator demotes or removes the node.
func TestPromoteRefusesADemotedOrRemovedNode(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	first := c.found(1)[0]
	second := c.open("n-2")
	c.do(first, putMember("n-2", 0))
	c.must(first.AddNonVoter(c.ctx(), "n-2"))
	c.await(second, "caught up", second.CaughtUp)
	for _, cmd := range []*pb.Command{
		{Do: &pb.Command_SetRole{SetRole: &pb.SetRole{Id: "n-2", Role: "nonvoter"}}},
		{Do: &pb.Command_RemoveMember{RemoveMember: &pb.RemoveMember{Id: "n-2"}}},
	} {
		c.do(first, cmd)
		if err := first.Promote(c.ctx(), "n-2"); err == nil || !strings.Contains(err.Error(), "demoted or removed") {
			t.Errorf("after %v: %v", cmd, err)
		}
	}
}
