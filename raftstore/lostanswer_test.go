package raftstore

import (
	"context"
	"sync"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// answerDropper is a Forwarder that cuts the leader off after it has applied the first changeset, and
// before its answer travels back.
type answerDropper struct {
	forwarder
	once sync.Once
	lost chan cluster.NodeID // the leader that was cut off
}

func (f *answerDropper) Forward(ctx context.Context, leader cluster.NodeID, cmd *pb.Command) (*pb.Outcome, uint64, error) {
	out, index, err := f.forwarder.Forward(ctx, leader, cmd)
	if err == nil && cmd.GetPropose() != nil {
		f.once.Do(func() {
			f.of.cut(leader, true)
			f.lost <- leader
			out, index, err = nil, 0, errUnreachable
		})
	}
	return out, index, err
}

// After a lost answer, the next leader gives the retry the same answer as the first one gave.
func TestALostAnswerIsAskedForAgainAndAppliedOnce(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(3)
	_, others := c.leader(stores)
	f := &answerDropper{forwarder: forwarder{string(others[0].cfg.ID), c.net}, lost: make(chan cluster.NodeID, 1)}
	s := c.reopen(others[0], f)
	c.waitUntilFollower(s)

	if r := c.mkdir(s, "d"); r.Revision != 1 {
		t.Fatalf("revision %d: the second application made one of its own, or found the path in force", r.Revision)
	}
	select {
	case gone := <-f.lost:
		if now, _ := s.Leader(); now == gone {
			t.Fatal("answered by the leader that was cut off")
		}
	default:
		t.Fatal("no answer was lost: the test does not test")
	}
	c.must(s.Barrier(c.ctx()))
	if h := s.History("", 0, 0); len(h) != 1 {
		t.Fatalf("%d commits, want one", len(h))
	}
}
