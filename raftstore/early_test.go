package raftstore

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/testkit/poll"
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
		e := &earlySender{sent: map[raft.ServerID]*earlyRequest{}}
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
		e.close()
	}
}

// heldLogs is a disk whose next write waits for its result, if one is planned.
type heldLogs struct {
	logs
	next atomic.Pointer[chan error]
}

func (h *heldLogs) StoreLogs(l []*raft.Log) error {
	if result := h.next.Swap(nil); result != nil {
		if err := <-*result; err != nil {
			return err
		}
	}
	return h.logs.StoreLogs(l)
}

func TestMembersStoreAnEntryWhileTheLeaderDoes(t *testing.T) {
	t.Parallel()
	for name, written := range map[string]error{"its write succeeds": nil, "its write fails": errors.New("the disk fails")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTestCluster(t)
			c.tune.Heartbeat, c.tune.Election, c.tune.Lease = 2*time.Second, 2*time.Second, 2*time.Second // the leader stays
			disks := map[cluster.NodeID]*heldLogs{}
			c.wrap = func(id cluster.NodeID) func(logs) logs {
				return func(l logs) logs {
					disks[id] = &heldLogs{logs: l}
					return disks[id]
				}
			}
			stores := c.found(3)
			c.agree(stores...)
			leader, others := c.leader(stores)
			last, revision := leader.raft.LastIndex(), leader.Revision()
			result := make(chan error)
			disks[leader.cfg.ID].next.Store(&result)
			defer close(result)

			proposed := make(chan manifest.Result, 1)
			go func() {
				res, _ := leader.Propose(c.ctx(), makeDir("d")) // without a revision if it fails
				proposed <- res
			}()
			for _, s := range others {
				poll.Until(t, "the entry is stored elsewhere", func() bool { return s.raft.LastIndex() == last+1 })
			}
			for _, s := range stores {
				if s.raft.CommitIndex() > last {
					t.Errorf("%s counts the entry as committed before the leader has it", s.cfg.ID)
				}
			}
			result <- written
			if res := <-proposed; res.Revision != revision+1 {
				t.Fatalf("the proposal got revision %d, want %d", res.Revision, revision+1)
			}
			c.agree(stores...)
			for _, s := range stores {
				if !has(s, "d") || s.Revision() != revision+1 {
					t.Errorf("%s is at revision %d, want the directory once, as %d", s.cfg.ID, s.Revision(), revision+1)
				}
			}
		})
	}
}
