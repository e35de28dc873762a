package raftstore

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Readers that come at the same time share an entry of the log, also on a node that does not lead.
// Each reader still sees everything that was acknowledged before it came.
func TestReadersShareABarrier(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(3)
	leader, others := c.leader(stores)
	c.mkdir(leader, "before")
	begun := leader.raft.LastIndex()
	const readers = 200
	var all sync.WaitGroup
	for _, s := range []*Store{leader, others[0]} {
		for range readers {
			all.Go(func() {
				if err := s.Barrier(c.ctx()); err != nil {
					t.Error(err)
				}
				if !hasPath(s, "before") {
					t.Error("a reader does not see what was acknowledged before")
				}
			})
		}
	}
	all.Wait()
	if n := leader.raft.LastIndex() - begun; n > readers/2 {
		t.Errorf("%d readers cost %d entries of the log", 2*readers, n)
	} else {
		t.Logf("%d readers, %d entries", 2*readers, n)
	}
}

// Other readers already wait for a barrier that is on its way. A later reader does not share it,
// because it must see what was acknowledged since.
func TestPromise_Order_ABarrierIsNotSharedWithThePast(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(3)
	_, others := c.leader(stores)
	writer, reader := others[0], others[1]
	stop := make(chan struct{})
	var busy sync.WaitGroup
	defer func() { close(stop); busy.Wait() }()
	for range 8 {
		busy.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
					_ = reader.Barrier(c.ctx())
				}
			}
		})
	}
	for i := range 30 {
		name := string(rune('a'+i%26)) + string(rune('0'+i/26))
		c.mkdir(writer, name)
		c.must(reader.Barrier(c.ctx()))
		if !hasPath(reader, name) {
			t.Fatalf("%s was acknowledged, and is not seen behind a barrier", name)
		}
	}
}

// A reader that gives up leaves the others their barrier. The last one ends it, but later readers
// do not get that error.
func TestAReaderThatGivesUpTakesNobodyAlong(t *testing.T) {
	t.Parallel()
	onVirtualTime(t, func(t *testing.T, c *testCluster) {
		stores := c.found(3)
		leader, others := c.leader(stores)
		s := others[0]
		c.net.cut(s.cfg.ID, true)
		c.await(s, "no quorum", func() bool { return !s.Quorum() })
		waits := make(chan error, 3)
		for range 3 { // the first is on its way, the others share the next
			go func() {
				ctx, cancel := context.WithTimeout(c.ctx(), 100*time.Millisecond)
				defer cancel()
				waits <- s.Barrier(ctx)
			}()
		}
		for range 3 {
			if err := <-waits; !errors.Is(err, cluster.ErrNoQuorum) || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("without a quorum: %v", err)
			}
		}
		go func() { waits <- s.Barrier(c.ctx()) }()
		c.net.cut(s.cfg.ID, false)
		if err := <-waits; err != nil {
			t.Errorf("after the others gave up: %v", err)
		}
		c.mkdir(leader, "d")
		c.must(s.Barrier(c.ctx()))
		if !hasPath(s, "d") {
			t.Error("d is not seen")
		}
	})
}

// noopDropper is a Forwarder that carries a barrier to the leader and loses the answer. It does so
// once, or each time while deaf is set.
type noopDropper struct {
	forwarder
	deaf  atomic.Bool
	asked atomic.Int32
}

func (f *noopDropper) Forward(ctx context.Context, leader cluster.NodeID, cmd *pb.Command) (*pb.Outcome, uint64, error) {
	out, index, err := f.forwarder.Forward(ctx, leader, cmd)
	if err == nil && cmd.GetNoop() != nil && (f.asked.Add(1) == 1 || f.deaf.Load()) {
		<-ctx.Done() // the answer is lost, and the caller would wait for ever
		return nil, 0, ctx.Err()
	}
	return out, index, err
}

// If the answer to a shared barrier is lost, the node asks again, even if no reader gives up.
// Otherwise all later readers would wait for it, too.
func TestPromise_Order_ABarrierWhoseAnswerIsLost(t *testing.T) {
	t.Parallel()
	onVirtualTime(t, func(t *testing.T, c *testCluster) {
		stores := c.found(3)
		_, others := c.leader(stores)
		f := &noopDropper{forwarder: forwarder{string(others[0].cfg.ID), c.net}}
		s := c.reopen(others[0], f)

		waits := make(chan error)
		const readers = 5
		c.await(s, "asks another one, and anew", func() bool {
			c.waitUntilFollower(s)
			for range readers { // the first is on its way, the others wait for its end
				go func() { waits <- s.Barrier(c.ctx()) }()
			}
			for range readers {
				if err := <-waits; err != nil {
					t.Errorf("a reader behind a lost answer: %v", err)
				}
			}
			return f.asked.Load() >= 2 // otherwise it was the leader meanwhile
		})

		// If every answer is lost, a reader waits until its own deadline, and nothing goes on asking.
		f.deaf.Store(true)
		c.await(s, "all answers are lost, and there is a quorum", func() bool {
			c.waitUntilFollower(s)
			ctx, cancel := context.WithTimeout(c.ctx(), 100*time.Millisecond)
			defer cancel()
			err := s.Barrier(ctx)
			if err != nil && !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("all answers are lost: %v", err)
			}
			return err != nil && !errors.Is(err, cluster.ErrNoQuorum) // as on a busy machine
		})
		f.deaf.Store(false)
		c.must(s.Barrier(c.ctx()))
	})
}
