package raftstore

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/space"
	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/raftstore/machine"
)

func TestALeaderWhoseDiskHangsIsReplaced(t *testing.T) {
	t.Parallel()
	onVirtualTime(t, func(t *testing.T, c *testCluster) {
		c.tune.Stall = 400 * time.Millisecond
		disks := c.disksThatHang()
		stores := c.found(3)
		old, others := c.leader(stores)
		open := disks[old.cfg.ID].shut()
		t.Cleanup(func() { open(nil) }) // before the stores close
		c.mkdir(others[0], "d")
		if id, _ := others[0].Leader(); id == old.cfg.ID {
			t.Fatal("the leader whose disk hangs still leads")
		}
		// The node may lose the leadership just before its disk hangs. Then it notices that later.
		c.await(old, "no quorum, for it cannot write", func() bool { return !old.Quorum() })
		open(nil)
		c.await(old, "the others again", old.CaughtUp)
		c.agree(stores...)
	})
}

// If the disk hangs, Close gives up after a limited time, and says so.
func TestCloseDoesNotHangWithTheDisk(t *testing.T) {
	t.Parallel()
	onVirtualTime(t, func(t *testing.T, c *testCluster) {
		disks := c.disksThatHang()
		s := c.found(1)[0]
		c.await(s, "caught up", s.CaughtUp)
		open := disks[s.cfg.ID].shut()
		failed := make(chan error, 1)
		go func() {
			_, err := s.Propose(c.ctx(), makeDir("d"))
			failed <- err
		}()
		c.await(s, "a write that hangs", func() bool { return s.logs.stalled(0) })
		err := s.Close()
		open(nil) // the rest may end now
		if !errors.Is(err, ErrNotStopped) {
			t.Fatalf("close: %v", err)
		}
		if err := <-failed; !errors.Is(err, ErrClosed) {
			t.Fatalf("the proposal: %v", err)
		}
		s.inside.Close()
		s.running.Wait()
		_ = s.disk.Close()
		s.closeErr = nil // told above; the test's own Close is to be silent
	})
}

func TestAFullDiskRefusesEarly(t *testing.T) {
	t.Parallel()
	onVirtualTime(t, func(t *testing.T, c *testCluster) {
		c.tune.Stall = time.Minute // a busy disk is no trouble here
		var free atomic.Int64
		free.Store(1 << 20)
		c.free = func(cluster.NodeID) (int64, error) {
			room, err := space.Of(c.dir)
			return min(room.Free, free.Load()), err
		}
		s := c.found(1)[0]
		setFree := func(bytes int64) {
			free.Store(bytes)
			c.await(s, "the watchdog measures the disk", func() bool { return s.Free() == bytes })
		}
		setFree(10)
		_, _, err := s.ApplyLocal(c.ctx(), machine.NewNoop())
		var room *RoomError
		if !errors.Is(err, ErrNoRoom) || !errors.As(err, &room) || room.Free != 10 {
			t.Fatalf("error %v, want no room", err)
		}
		if s.Trouble() == "" {
			t.Error("the store says nothing of it")
		}
		setFree(1 << 20)
		c.mkdir(s, "d")
		if why := s.Trouble(); why != "" {
			t.Errorf("trouble without a reason: %s", why)
		}
	})
}

// A leader with a full disk refuses all writes. A node with room takes over, and accepts the full
// node's proposals, too.
func TestALeaderWithAFullDiskHandsOver(t *testing.T) {
	t.Parallel()
	onVirtualTime(t, func(t *testing.T, c *testCluster) {
		c.tune.Stall = 400 * time.Millisecond // the disk is checked four times as often
		var mu sync.Mutex
		full := cluster.NodeID("")
		c.free = func(id cluster.NodeID) (int64, error) {
			mu.Lock()
			defer mu.Unlock()
			if id == full {
				return 10, nil
			}
			return 1 << 30, nil
		}
		stores := c.found(3)
		old, others := c.leader(stores)
		mu.Lock()
		full = old.cfg.ID
		mu.Unlock()
		c.await(others[0], "another leader", func() bool {
			id, ok := others[0].Leader()
			return ok && id != old.cfg.ID
		})
		c.mkdir(others[1], "of-a-node-with-room")
		c.mkdir(old, "of-the-full-node")
		c.await(old, "it says that its disk is full", func() bool { return old.Trouble() != "" })
		c.agree(stores...)
	})
}

// peekingLogs calls peek in the middle of a write.
type peekingLogs struct {
	logs
	peek func()
}

func (p peekingLogs) StoreLogs(l []*raft.Log) error {
	p.peek()
	return p.logs.StoreLogs(l)
}

// The limit for a hanging write is measured in elapsed time, because the wall clock may be changed
// meanwhile.
func TestAStallIsNotTakenFromTheWallClock(t *testing.T) {
	t.Parallel()
	w := &watchedLogs{}
	var begun string
	w.logs = peekingLogs{raft.NewInmemStore(), func() { begun = w.since.Load().String() }}
	if err := w.StoreLog(&raft.Log{Index: 1}); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(begun, " m=") {
		t.Errorf("the begin of a write has no monotonic reading: %s", begun)
	}
	if w.stalled(0) {
		t.Error("a write that has ended stalls")
	}
}

// When a disk answers again, only the fence for the hanging disk is lifted.
func TestAFenceForGoodIsNotLifted(t *testing.T) {
	t.Parallel()
	for _, why := range []fenceReason{logDamaged, termNotSaved, silenced} {
		for _, first := range []bool{true, false} { // before and after the disk hung
			s := newStream(nil, "n-1", time.Second)
			if first {
				s.fence(why)
			}
			s.fence(diskHangs)
			if !first {
				s.fence(why)
			}
			s.lift(diskHangs)
			if s.fenced() != why {
				t.Errorf("reason %b is left of %b", s.fenced(), why)
			}
			if _, err := s.Dial("n-2", time.Second); !errors.Is(err, errFenced) {
				t.Errorf("a node that is fenced for good dials: %v", err)
			}
		}
	}
	s := newStream(nil, "n-1", time.Second)
	s.fence(diskHangs)
	if s.lift(diskHangs); s.fenced() != 0 {
		t.Error("a disk that answers again stays shut")
	}
}

// The log turns out to be damaged while the watchdog checks the disk. The node stays fenced.
func TestTheWatchdogLeavesADamagedLogFenced(t *testing.T) {
	t.Parallel()
	onVirtualTime(t, func(t *testing.T, c *testCluster) {
		s := c.found(1)[0]
		begun := time.Now().Add(-time.Hour)
		s.logs.since.Store(&begun)
		s.lookAtDisk()
		s.report(&sealed.DamagedError{File: logFile})
		s.logs.since.Store(nil)
		s.lookAtDisk()
		// The watchdog may still act on an earlier check, but then checks again.
		c.await(s, "fenced for the log alone", func() bool { return s.stream.fenced() == logDamaged })
		if !s.Silent() || s.Quorum() {
			t.Errorf("silent: %v", s.Silent())
		}
	})
}
