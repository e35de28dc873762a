package raftstore

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/testbed/poll"
)

// following returns a request with so many entries after the entry prev.
func following(term, prev uint64, count int) raft.AppendEntriesRequest {
	r := raft.AppendEntriesRequest{Term: term, PrevLogEntry: prev}
	for i := range uint64(count) {
		r.Entries = append(r.Entries, &raft.Log{Index: prev + 1 + i, Term: term})
	}
	return r
}

func TestAnEarlyAnswerCountsOnlyForItsOwnEntries(t *testing.T) {
	for _, c := range []struct {
		name     string
		asked    raft.AppendEntriesRequest
		refused  bool
		err      error
		answered bool
	}{
		{name: "the same entries", asked: following(3, 7, 2), answered: true},
		{name: "further entries", asked: following(3, 7, 5), answered: true},
		{name: "fewer entries", asked: following(3, 7, 1)},
		{name: "no entries", asked: following(3, 7, 0)},
		{name: "other entries", asked: following(3, 6, 3)},
		{name: "another term", asked: following(4, 7, 2)},
		{name: "refused", asked: following(3, 7, 2), refused: true},
		{name: "failed", asked: following(3, 7, 2), err: errors.New("no connection")},
	} {
		e := &earlySender{sent: map[raft.ServerID]*backgroundRequest{}}
		e.send = func(_ raft.ServerID, _ raft.ServerAddress, _ *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
			resp.Success = !c.refused
			return c.err
		}
		e.start("b", "b", following(3, 7, 2))
		args, want := c.asked, len(c.asked.Entries)
		if c.answered {
			want = 2
		}
		var resp raft.AppendEntriesResponse
		if e.answers("c", &args, &resp) {
			t.Errorf("%s: answered for another member", c.name)
		}
		if got := e.answers("b", &args, &resp); got != c.answered || resp.Success != c.answered || len(args.Entries) != want {
			t.Errorf("%s: answered %v with success %v for %d entries, want %v for %d", c.name, got, resp.Success, len(args.Entries), c.answered, want)
		}
		if e.answers("b", &args, &resp) {
			t.Errorf("%s: answered twice", c.name)
		}
		e.running.Close()
	}
}

func TestMembersStoreAnEntryWhileTheLeaderDoes(t *testing.T) {
	t.Parallel()
	for name, written := range map[string]error{"its write succeeds": nil, "its write fails": errors.New("the disk fails")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTestCluster(t)
			c.tune.Heartbeat, c.tune.Election, c.tune.Lease, c.tune.Stall = time.Second, time.Second, time.Second, time.Hour
			disks := c.disksThatHang()
			stores := c.found(3)
			before, dirs := stores[0].Revision(), 0
			poll.Until(t, "a proposal during which the leader stays", func() bool {
				dirs++
				return c.proposeWhileTheLeaderWrites(stores, disks, fmt.Sprint("d", dirs), written)
			})
			c.agree(stores...)
			for _, s := range stores {
				if !hasPath(s, fmt.Sprint("d", dirs)) || int(s.Revision()-before) != dirs {
					t.Errorf("%s has gone from revision %d to %d for %d directories", s.cfg.ID, before, s.Revision(), dirs)
				}
			}
		})
	}
}

// proposeWhileTheLeaderWrites commits a directory. The leader's write of it ends, with the given
// result, only when the others have stored it. On a busy machine the leadership may move before.
// Then nothing is shown, and it returns false.
func (c *testCluster) proposeWhileTheLeaderWrites(stores []*Store, disks map[cluster.NodeID]*hangingLogs, dir string, written error) bool {
	leader, others := c.leader(stores)
	term := leader.raft.CurrentTerm()
	moved := func() bool {
		return leader.raft.State() != raft.Leader || slices.ContainsFunc(stores, func(s *Store) bool { return s.raft.CurrentTerm() != term })
	}
	var last uint64
	poll.Until(c.t, "the leader knows that the others have all entries", func() bool { // only these get the next one early
		last = leader.raft.LastIndex()
		return len(leader.transport.announcer.having(last, term)) == len(others) || moved()
	})
	open := disks[leader.cfg.ID].shut()
	defer open(nil)
	proposed := make(chan error, 1)
	go func() {
		_, err := leader.Propose(c.ctx(), makeDir(dir))
		proposed <- err
	}()
	for _, s := range others {
		poll.Until(c.t, "the entry is stored elsewhere", func() bool { return s.raft.LastIndex() > last || moved() })
	}
	committed := slices.ContainsFunc(stores, func(s *Store) bool { return s.raft.CommitIndex() > last })
	stayed := !moved()
	if committed && stayed {
		c.t.Error("the entry counts as committed before the leader has it")
	}
	poll.Until(c.t, "the leader writes", func() bool { return disks[leader.cfg.ID].hangs() || moved() })
	open(written)
	c.must(<-proposed)
	return stayed
}
