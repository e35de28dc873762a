package raftstore

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// stoppingLayer is the network of a node that stops, as on SIGSTOP or a power cut,
// after it has sent a number of bytes on one connection. Its connections stay
// open and carry nothing.
type stoppingLayer struct {
	*layer
	mu      sync.Mutex
	after   int // 0: never
	stopped chan struct{}
	over    chan struct{} // ends the test
}

type stoppingConn struct {
	net.Conn
	of   *stoppingLayer
	sent int
}

func (s *stoppingLayer) isStopped() bool {
	select {
	case <-s.stopped:
		return true
	default:
		return false
	}
}

func (s *stoppingLayer) Dial(a raft.ServerAddress, d time.Duration) (net.Conn, error) {
	if s.isStopped() {
		return nil, net.ErrClosed
	}
	c, err := s.layer.Dial(a, d)
	if err != nil {
		return nil, err
	}
	return &stoppingConn{Conn: c, of: s}, nil
}

func (c *stoppingConn) Write(b []byte) (int, error) {
	c.of.mu.Lock()
	c.sent += len(b)
	if c.of.after > 0 && c.sent > c.of.after && !c.of.isStopped() {
		close(c.of.stopped)
	}
	c.of.mu.Unlock()
	if c.of.isStopped() {
		<-c.of.over
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

// largeChangeset makes entries of the log with about 50 KB.
func largeChangeset(name string) manifest.Changeset {
	cs := manifest.Changeset{Tree: "server"}
	for i := range 250 {
		cs.Changes = append(cs.Changes, newDir(fmt.Sprintf("%s-%03d-%s", name, i, strings.Repeat("x", 150))))
	}
	return cs
}

// A leader that stops while it sends a snapshot leaves two voters that live. The
// receiver must be able to vote at once, although its connection is still open.
func TestPromise_Available_ALeaderStopsInTheMiddleOfASnapshot(t *testing.T) {
	t.Parallel()
	for range 5 {
		if leaderStopsInASnapshot(t) {
			return
		}
	}
	t.Fatal("the first node has lost the leadership each time, before it could be stopped")
}

// leaderStopsInASnapshot returns false if another node leads before the test begins,
// as may happen on a busy machine.
func leaderStopsInASnapshot(t *testing.T) bool {
	t.Helper()
	c := newTestCluster(t)
	c.tune.TrailingLogs = 1
	c.tune.RPC = time.Minute // an election must not wait for this
	c.must(Bootstrap(c.config("n-1"), &pb.InitCluster{ClusterId: "c-1"}, member("n-1")))
	cfg := c.config("n-1")
	network := &stoppingLayer{layer: c.net.layer(t, "n-1"), stopped: make(chan struct{}), over: make(chan struct{})}
	cfg.Stream, cfg.Forward = network, forwarder{"n-1", c.net}
	first, err := Open(cfg)
	c.must(err)
	c.net.store["n-1"] = first
	t.Cleanup(func() { _ = first.Close() })
	t.Cleanup(func() { close(network.over) })
	c.do(first, putTree("server"))
	second, third := c.open("n-2"), c.open("n-3")
	for _, s := range []*Store{second, third} {
		c.do(first, &pb.Command{Do: &pb.Command_PutMember{PutMember: &pb.PutMember{Member: machine.FromMember(member(s.cfg.ID))}}})
		c.must(first.AddNonVoter(c.ctx(), s.cfg.ID))
		c.await(s, "catches up", s.CaughtUp)
		c.must(first.Promote(c.ctx(), s.cfg.ID))
	}
	c.net.cut("n-3", true)
	for i := range 24 {
		_, err := first.Propose(c.ctx(), largeChangeset(fmt.Sprint(i)))
		c.must(err)
		if i > 21 { // two, because the log is kept as far back as the older one
			c.must(first.raft.Snapshot().Error())
		}
	}
	c.must(second.Barrier(c.ctx()))
	if first.raft.State() != raft.Leader {
		return false
	}
	network.mu.Lock()
	network.after = 300 << 10
	network.mu.Unlock()
	c.net.cut("n-3", false)
	<-network.stopped
	c.net.mu.Lock() // no node can connect to the stopped one; open connections stay open
	c.net.off["n-1"] = true
	c.net.mu.Unlock()
	c.await(second, "a new leader", func() bool {
		return second.raft.State() == raft.Leader || third.raft.State() == raft.Leader
	})
	c.mkdir(second, "goes-on")
	c.await(third, "goes on", func() bool { return hasPath(third, "goes-on") })
	return true
}

// slowConn carries only so many bytes a second.
type slowConn struct {
	net.Conn
	rate int
}

func (s slowConn) Write(b []byte) (n int, err error) {
	for len(b) > 0 && err == nil {
		m := min(len(b), 8<<10)
		time.Sleep(time.Duration(m) * time.Second / time.Duration(s.rate))
		m, err = s.Conn.Write(b[:m])
		n, b = n+m, b[m:]
	}
	return n, err
}

type slowLayer struct {
	*layer
	rate int
}

func (l slowLayer) Dial(a raft.ServerAddress, d time.Duration) (net.Conn, error) {
	c, err := l.layer.Dial(a, d)
	if err != nil {
		return nil, err
	}
	return slowConn{c, l.rate}, nil
}

// A joiner behind a slow link receives a log of large entries, although all of
// them together take longer than one request may.
func TestPromise_Converge_ALogFitsThroughASlowLink(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	c.must(Bootstrap(c.config("n-1"), &pb.InitCluster{ClusterId: "c-1"}, member("n-1")))
	cfg := c.config("n-1")
	cfg.Stream, cfg.Forward = slowLayer{c.net.layer(t, "n-1"), 300 << 10}, forwarder{"n-1", c.net}
	first, err := Open(cfg)
	c.must(err)
	c.net.store["n-1"] = first
	t.Cleanup(func() { _ = first.Close() })
	c.do(first, putTree("server"))
	for i := range 30 {
		_, err := first.Propose(c.ctx(), largeChangeset(fmt.Sprint(i)))
		c.must(err)
	}
	second := c.open("n-2")
	c.must(first.AddNonVoter(c.ctx(), "n-2"))
	c.await(second, "has the log", func() bool { return second.Revision() == first.Revision() })
}
