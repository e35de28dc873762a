package raftstore

import (
	"testing"

	"github.com/hashicorp/raft"
)

// Raft's main goroutine waits for the disk here, so the requests stay in its queues.
func TestCloseEndsTheRequestsThatRaftHasNotTaken(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	s := c.failingToSaveATerm()

	requests := map[string]raft.Future{
		"a check of the leadership": s.raft.VerifyLeader(),
		"a transfer":                s.raft.LeadershipTransfer(),
	}
	results := map[string]chan error{}
	for name, future := range requests {
		result := make(chan error, 1)
		results[name] = result
		s.inside.Go(func() { result <- s.resultOf(future) })
	}

	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for name, result := range results {
		if err := <-result; err == nil {
			t.Errorf("%s has succeeded on a node that does not lead", name)
		}
	}
}
