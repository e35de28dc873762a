package raftstore

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
)

func TestTheEntryAfterASnapshotCanBeSentAgain(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	c.tune.TrailingLogs = 1
	leader, others := c.leader(c.found(3))
	id := others[0].cfg.ID
	c.close(others[0])
	for i := range 6 { // the log reaches back to the older of two snapshots
		c.mkdir(leader, fmt.Sprint("d", i))
		c.must(leader.raft.Snapshot().Error())
	}
	c.mkdir(leader, "after")
	follower := c.open(id)
	c.agree(leader, follower)

	kept, err := leader.kept.List()
	c.must(err)
	var next raft.Log
	if follower.entry(kept[0].Index, &next) == nil {
		t.Fatal("the follower has got the log instead of the snapshot")
	}
	c.must(leader.entry(kept[0].Index+1, &next))
	for term, fits := range map[uint64]bool{kept[0].Term: true, kept[0].Term + 1: false} {
		req := raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.cfg.ID), Addr: []byte(leader.cfg.ID)},
			Term:      leader.raft.CurrentTerm(), PrevLogEntry: kept[0].Index, PrevLogTerm: term, Entries: []*raft.Log{&next},
		}
		var res raft.AppendEntriesResponse
		c.must(leader.transport.NetworkTransport.AppendEntries(raft.ServerID(id), raft.ServerAddress(id), &req, &res))
		if res.Success != fits {
			t.Errorf("after term %d: accepted %t, want %t", term, res.Success, fits)
		}
	}
}
