package raftstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// errCut says that a test has broken the connection.
var errCut = errors.New("cut")

// feed carries from parent to child what package node carries over a stream, until the child has
// applied upTo. Before each message it asks cut whether the connection breaks.
func feed(ctx context.Context, parent, child *Store, upTo uint64, cut func() bool) error {
	place, err := child.Place()
	if err != nil {
		return err
	}
	f, err := parent.Feed(place)
	if err != nil {
		return err
	}
	for {
		if err := child.Take(ctx, parent.Tell(), 0, 0, nil); err != nil {
			return err
		}
		if child.AppliedIndex() >= upTo {
			return nil
		}
		p, err := f.Next(ctx)
		switch {
		case err != nil:
			return err
		case cut():
			err = errCut
		case p.Snapshot != nil:
			err = feedSnapshot(ctx, parent, child, p, cut)
		default:
			err = child.Take(ctx, parent.Tell(), p.Prev, p.PrevTerm, p.Entries)
		}
		if p.Content != nil {
			err = errors.Join(err, p.Content.Close())
		}
		if err != nil {
			return err
		}
	}
}

func feedSnapshot(ctx context.Context, parent, child *Store, p Portion, cut func() bool) (err error) {
	spool, err := child.Spool(*p.Snapshot)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, spool.Close()) }()
	chunk := make([]byte, 1000)
	for {
		n, err := p.Content.Read(chunk)
		if cut() {
			return errCut
		}
		if _, werr := spool.Write(chunk[:n]); werr != nil {
			return werr
		}
		if errors.Is(err, io.EOF) {
			return spool.Install(ctx, parent.Tell())
		}
		if err != nil {
			return err
		}
	}
}

func never() bool { return false }

// openFollower starts an observer, which Raft does not know.
func (c *testCluster) openFollower(id cluster.NodeID) *Store { return c.open(id) }

// same waits until the child's machine equals its parent's. Another parent may have fed the child,
// which then knows more for a moment.
func (c *testCluster) same(parent, child *Store) {
	c.t.Helper()
	c.await(child, "the same state", func() bool {
		return string(stateOf(c.t, child.machine)) == string(stateOf(c.t, parent.machine))
	})
}

// waitForParent waits until a parent knows that everything is committed that a child has applied. The child
// may have it from another parent.
func (c *testCluster) waitForParent(parent, child *Store) {
	c.t.Helper()
	c.await(parent, "knows as much as its child", func() bool { return parent.raft.CommitIndex() >= child.AppliedIndex() })
}

func TestAFollowerIsFedAndProposes(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(3)
	for i := range 20 {
		c.mkdir(stores[i%3], fmt.Sprint("d", i))
	}
	// A chain: a Raft member, an observer, and an observer below that.
	one, two := c.openFollower("f-1"), c.openFollower("f-2")
	ctx, cancel := context.WithCancel(c.ctx())
	defer cancel()
	ended := make(chan error, 2)
	for _, link := range [][2]*Store{{stores[1], one}, {one, two}} {
		go func() {
			pulse := time.NewTicker(20 * time.Millisecond)
			defer pulse.Stop()
			for ctx.Err() == nil {
				err := feed(ctx, link[0], link[1], link[0].AppliedIndex(), never)
				if err != nil && !errors.Is(err, ErrBehind) && ctx.Err() == nil {
					ended <- err
					return
				}
				<-pulse.C
			}
			ended <- nil
		}()
	}
	c.await(two, "has caught up", two.CaughtUp)
	c.await(two, "a leader, and a quorum", func() bool { _, ok := two.Leader(); return ok && two.Quorum() })
	c.do(stores[0], putMember("f-2", machine.MaxFormat))
	if r := c.mkdir(two, "from-below"); r.Revision == 0 {
		t.Fatalf("%+v", r)
	}
	c.must(two.Barrier(c.ctx()))
	if !hasPath(two, "from-below") || !hasPath(two, "d19") {
		t.Error("the follower's follower lacks something")
	}
	if servers, err := stores[0].Servers(); err != nil || len(servers) != 3 {
		t.Errorf("Raft's configuration: %v %v", servers, err)
	}
	for _, s := range []*Store{one, two} {
		if s.raft.State() != raft.Follower {
			t.Errorf("%s is %s", s.cfg.ID, s.raft.State())
		}
	}
	cancel()
	for range 2 {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
	// Without a parent, an observer knows of no quorum, keeps what it has, and starts no election.
	c.await(two, "notices that nobody feeds it", func() bool { return !two.Quorum() && !two.CaughtUp() })
	if two.raft.State() != raft.Follower || two.raft.CurrentTerm() > stores[0].raft.CurrentTerm() {
		t.Errorf("%s in term %d", two.raft.State(), two.raft.CurrentTerm())
	}
}

// The stream breaks after each message in turn, and another parent goes on. The observer continues
// where it was, and ends with the same state.
func TestPromise_Order_AFeedThatBreaksAnywhere(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	c.tune.TrailingLogs, c.tune.SnapshotThreshold = 2, 1
	stores := c.found(3)
	child := c.openFollower("f-1")
	first := child
	messages, rounds := 0, 0
	for step := range 6 {
		for i := range 8 {
			c.mkdir(stores[0], fmt.Sprintf("d-%d-%d", step, i))
		}
		for _, s := range stores {
			c.must(s.Barrier(c.ctx()))
		}
		if step%2 == 1 { // the log is trimmed, so older entries come as a snapshot
			for range 2 {
				for _, s := range stores {
					c.must(s.raft.Snapshot().Error())
				}
				c.mkdir(stores[0], fmt.Sprintf("s-%d-%d", step, rounds))
				rounds++
				for _, s := range stores {
					c.must(s.Barrier(c.ctx()))
				}
			}
		}
		// Each attempt gets one message further than the one before, from another parent.
		for far := 0; ; far++ {
			left := far
			parent := stores[far%3]
			c.waitForParent(parent, child)
			err := feed(c.ctx(), parent, child, parent.AppliedIndex(), func() bool { messages++; left--; return left < 0 })
			if err == nil {
				break
			}
			if !errors.Is(err, errCut) || far > 200 {
				t.Fatalf("step %d, attempt %d: %v", step, far, err)
			}
			if far%4 == 3 { // and the observer restarts
				c.close(child)
				child = c.open("f-1")
			}
		}
		c.same(stores[0], child)
	}
	if child == first || messages < 20 {
		t.Errorf("%d messages, restarted %v: nothing was tested", messages, child != first)
	}
	c.close(child)
	child = c.open("f-1")
	c.waitForParent(stores[2], child)
	c.must(feed(c.ctx(), stores[2], child, stores[2].AppliedIndex(), never))
	c.same(stores[2], child)
}

// A restarted observer has entries that it does not know to be committed. It learns that even if
// nothing more happens in the cluster.
func TestPromise_Order_AFollowerIsRestartedWhileNothingHappens(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(1)
	child := c.openFollower("f-1")
	for i := range 5 {
		c.mkdir(stores[0], fmt.Sprint("d", i))
	}
	c.must(feed(c.ctx(), stores[0], child, stores[0].AppliedIndex(), never))
	c.close(child)
	child = c.open("f-1")
	if place, err := child.Place(); err != nil || place.Applied >= place.Last {
		t.Fatalf("%+v, %v: it knows already", place, err)
	}
	c.must(feed(c.ctx(), stores[0], child, stores[0].AppliedIndex(), never))
	c.same(stores[0], child)
}

// A parent that knows less than the child refuses to feed it, and another history is detected. The
// child refuses invalid entries.
func TestAFeedRefuses(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(1)
	child, young := c.openFollower("f-1"), c.openFollower("f-2")
	c.mkdir(stores[0], "a")
	c.must(feed(c.ctx(), stores[0], child, stores[0].AppliedIndex(), never))
	place, err := child.Place()
	c.must(err)
	if _, err := young.Feed(place); !errors.Is(err, ErrBehind) {
		t.Errorf("a parent that knows nothing: %v", err)
	}
	place.AppliedTerm += 7
	place.LastTerm += 7
	if _, err := stores[0].Feed(place); !errors.Is(err, ErrDiverged) {
		t.Errorf("another history: %v", err)
	}
	told := stores[0].Tell()
	next := child.raft.LastIndex() + 1
	for what, e := range map[string]*raft.Log{
		"a gap":             {Index: next + 1, Term: 2, Type: raft.LogCommand},
		"no term":           {Index: next, Type: raft.LogCommand},
		"an unknown kind":   {Index: next, Term: 2, Type: raft.LogAddPeerDeprecated},
		"no configuration":  {Index: next, Term: 2, Type: raft.LogConfiguration, Data: []byte("x")},
		"behind a gap here": nil,
	} {
		prev, entries := next-1, []*raft.Log{e}
		if e == nil {
			prev, entries = next+5, []*raft.Log{{Index: next + 6, Term: 2, Type: raft.LogNoop}}
		}
		if err := child.Take(c.ctx(), told, prev, 2, entries); err == nil {
			t.Errorf("%s was taken", what)
		}
	}
	if _, err := child.Spool(raft.SnapshotMeta{Version: 1, Index: 1, Term: 1}); err == nil {
		t.Error("a snapshot of the past was taken")
	}
	spool, err := child.Spool(raft.SnapshotMeta{Version: 1, Index: 1 << 20, Term: 9, Size: 10})
	c.must(err)
	if _, err := spool.Write(make([]byte, 11)); err == nil {
		t.Error("a snapshot longer than it said was taken")
	}
	if err := spool.Install(c.ctx(), told); err == nil {
		t.Error("half a snapshot was installed")
	}
	if n, err := spool.Write(make([]byte, 10)); n != 10 || err != nil {
		t.Error(n, err)
	}
	if err := spool.Install(c.ctx(), told); err == nil {
		t.Error("rubbish was installed")
	}
	c.must(spool.Close())
	c.same(stores[0], child)
}

// When a Raft member becomes an observer, committed entries replace its unacknowledged ones. When
// it becomes a Raft member again, the leader feeds it.
func TestMembersAndFollowersChangePlaces(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(3)
	leader, others := c.leader(stores)
	c.net.cut(leader.cfg.ID, true)
	ctx, cancel := context.WithTimeout(c.ctx(), 300*time.Millisecond)
	_, err := leader.Propose(ctx, makeDir("lost"))
	cancel()
	if err == nil {
		t.Fatal("committed without a majority")
	}
	c.await(others[0], "another leader", func() bool { id, ok := others[0].Leader(); return ok && id != leader.cfg.ID })
	c.asLeader(others, func(s *Store) error { return s.Remove(c.ctx(), leader.cfg.ID) })
	c.mkdir(others[0], "kept")
	c.must(others[0].Barrier(c.ctx()))
	c.must(feed(c.ctx(), others[0], leader, others[0].AppliedIndex(), never))
	c.same(others[0], leader)
	if hasPath(leader, "lost") || !hasPath(leader, "kept") {
		t.Error("the demoted leader holds what was not committed")
	}
	c.await(leader, "follows", func() bool { return leader.raft.State() == raft.Follower })
	c.net.cut(leader.cfg.ID, false)
	leader.Unfed()
	c.asLeader(others, func(s *Store) error { return s.AddNonVoter(c.ctx(), leader.cfg.ID) })
	c.mkdir(others[0], "again")
	c.await(leader, "is fed by Raft", func() bool { return hasPath(leader, "again") })
	c.await(leader, "has caught up", leader.CaughtUp)
}
