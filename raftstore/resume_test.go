package raftstore

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/internal/testbed/output"
)

// A node that is restarted alone has no quorum. It still knows everything that
// was committed before, removed members included, and goes on from there.
func TestARestartWithoutAQuorumKnowsWhatWasCommitted(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(3)
	c.mkdir(stores[0], "a")
	c.do(stores[0], putMember("n-9", 0))
	c.do(stores[0], removeMember("n-9"))
	c.mkdir(stores[0], "b")
	c.agree(stores...)
	want := stores[2].Revision()
	for _, s := range stores {
		c.close(s)
	}
	alone := c.open("n-3")
	if got := alone.Revision(); got != want || !hasPath(alone, "b") || !alone.Removed("n-9") {
		t.Errorf("revision %d after the restart, want %d", got, want)
	}
	if v := alone.machine.Voters(); len(v) != 3 {
		t.Errorf("voters %v", v)
	}
	// With a quorum the same entries come from Raft and change nothing.
	again := c.open("n-1")
	c.mkdir(again, "c")
	c.agree(alone, again)
	if got := alone.Revision(); got != want+1 {
		t.Errorf("revision %d, want %d", got, want+1)
	}
	c.await(alone, "a snapshot", func() bool { return alone.raft.Snapshot().Error() == nil })
}

// A crash between the installation of a snapshot and the removal of the entries
// before it leaves a log that ends before the snapshot.
func TestALogThatEndsBeforeTheSnapshotIsEmptied(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	s := c.found(1)[0]
	c.mkdir(s, "a")
	c.must(s.raft.Snapshot().Error())
	newest := s.raft.LastIndex()
	c.close(s)
	d, err := openDisk(s.cfg.Dir)
	c.must(err)
	c.must(d.DeleteRange(newest-1, newest))
	c.must(d.Close())
	s = c.open("n-1")
	c.mkdir(s, "b")
	if first, _ := s.disk.ends(); first <= newest-1 || !hasPath(s, "a") {
		t.Errorf("the log begins with entry %d behind a snapshot of %d", first, newest)
	}
}

// A node that stops, and the nodes that it was connected to, log no error.
func TestACleanStopLogsNoError(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(2)
	var out output.Buffer
	cfg := c.config("n-3")
	cfg.Log = slog.New(slog.NewTextHandler(&out, nil))
	cfg.Stream, cfg.Forward = c.net.layer(t, "n-3"), forwarder{"n-3", c.net}
	s, err := Open(cfg)
	c.must(err)
	c.net.store["n-3"] = s
	c.asLeader(stores, func(l *Store) error { return l.AddNonVoter(c.ctx(), "n-3") })
	c.await(s, "catches up", s.CaughtUp)
	if s.raft.State() != raft.Follower {
		t.Fatal(s.raft.State())
	}
	c.close(s)
	if got := out.String(); strings.Contains(got, "level=ERROR") || !strings.Contains(got, "leader") {
		t.Errorf("a clean stop says:\n%s", got)
	}
}
