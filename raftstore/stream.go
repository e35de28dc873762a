package raftstore

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// dialTimeout bounds a connection attempt, for which Close may have to wait.
const dialTimeout = 2 * time.Second

// stream is a raft.StreamLayer that knows its connections. Raft does not close
// the connections that it has accepted when it stops, and a goroutine reads from
// each. A stream can also be fenced: then no connection is open until the fence
// is lifted.
type stream struct {
	raft.StreamLayer
	self     nodeAddr
	links    *linkstate.Links
	patience time.Duration  // how long the rest of a request may keep this node waiting
	handlers sync.WaitGroup // one for each accepted connection that Raft has not closed

	mu     sync.Mutex
	conns  map[*streamConn]struct{}
	why    fenceReason // set: fenced
	closed bool
	hungUp time.Time // when an accepted connection has last ended
}

// fenceReason is why a node has closed its Raft connections. Several reasons may hold
// at a time. Only a disk that hangs can recover, and all other reasons are
// permanent.
type fenceReason uint8

const (
	diskHangs fenceReason = 1 << iota
	logDamaged
	termNotSaved // and the store closes
	silenced     // see Store.Silence
)

func newStream(inner raft.StreamLayer, self cluster.NodeID, patience time.Duration) *stream {
	return &stream{StreamLayer: inner, self: nodeAddr(self), patience: patience, conns: make(map[*streamConn]struct{})}
}

// nodeAddr is a node id as a net.Addr, because Raft uses ids as addresses.
type nodeAddr string

func (nodeAddr) Network() string  { return "gatesync" }
func (a nodeAddr) String() string { return string(a) }

// Addr implements net.Listener.
func (s *stream) Addr() net.Addr { return s.self }

// Accept implements net.Listener.
func (s *stream) Accept() (net.Conn, error) {
	for {
		c, err := s.StreamLayer.Accept()
		if err != nil {
			return nil, err
		}
		if tracked, err := s.track(c, true, &linkstate.Link{}); err == nil {
			return tracked, nil
		}
	}
}

// Dial implements raft.StreamLayer.
func (s *stream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if s.isShut() {
		return nil, errFenced
	}
	c, err := s.StreamLayer.Dial(address, min(timeout, dialTimeout))
	if err != nil {
		return nil, dialError{err}
	}
	return s.track(c, false, s.links.To(cluster.NodeID(address)))
}

// dialError says that there was no connection, so nothing of a request was read or sent.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

var errFenced = errors.New("raft's connections are shut")

// track stores a connection, or closes it if no connection may be open now.
func (s *stream) track(c net.Conn, accepted bool, link *linkstate.Link) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shut() {
		_ = c.Close()
		return nil, errFenced
	}
	tracked := &streamConn{Conn: c, of: s, accepted: accepted}
	tracked.overdue = link.NewWatchdog(func() { _ = c.SetDeadline(time.Now()) }) // it fails only if c is closed
	s.conns[tracked] = struct{}{}
	if accepted {
		s.handlers.Add(1)
	}
	return tracked, nil
}

// fence closes the connections to the other nodes, for one reason more.
func (s *stream) fence(why fenceReason) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.why |= why
	s.cut()
}

// lift removes a reason. The connections stay closed while another reason holds.
func (s *stream) lift(why fenceReason) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.why &^= why
}

// fenced returns why the connections are closed, and 0 if they are not.
func (s *stream) fenced() fenceReason {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.why
}

// shut reports whether no connection may be open. The caller holds the lock.
func (s *stream) shut() bool { return s.why != 0 || s.closed }

func (s *stream) isShut() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shut()
}

// cut closes all connections while they are in use. The caller holds the lock.
func (s *stream) cut() {
	for c := range s.conns {
		_ = c.Conn.Close()
	}
}

// Close stops listening and closes all connections. wait waits until Raft has
// released them.
func (s *stream) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	s.cut()
	return s.StreamLayer.Close()
}

func (s *stream) lastHangUp() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hungUp
}

func (s *stream) wait() { s.handlers.Wait() }

// streamConn is a connection that the stream lists until Raft closes it.
type streamConn struct {
	net.Conn
	of       *stream
	accepted bool
	begun    bool // a request has begun to arrive and has no answer yet
	once     sync.Once
	overdue  *linkstate.Watchdog // ends a request
}

// Read implements net.Conn. Raft sets no deadline on a connection that it
// accepted. Between two requests none is needed; inside of a request the peer
// must go on sending. A connection that ends between two requests, or because
// this node closes it, ends with io.EOF, which Raft does not log as an error.
func (c *streamConn) Read(b []byte) (int, error) {
	if !c.accepted {
		return c.Conn.Read(b)
	}
	var deadline time.Time
	if c.begun {
		deadline = time.Now().Add(c.of.patience + c.of.links.Slack())
	}
	if err := c.SetReadDeadline(deadline); err != nil {
		return 0, io.EOF // it is closed
	}
	n, err := c.Conn.Read(b)
	if err != nil && (!c.begun || c.of.isShut()) {
		err = io.EOF
	}
	c.begun = c.begun || n > 0
	return n, err
}

// SetDeadline implements net.Conn. Raft calls it before each request, whose timeout then counts from the last progress.
func (c *streamConn) SetDeadline(at time.Time) error {
	c.overdue.Reset(time.Until(at))
	return c.Conn.SetDeadline(time.Time{})
}

// Write implements net.Conn. On an accepted connection Raft writes answers.
func (c *streamConn) Write(b []byte) (int, error) {
	c.begun = false
	return c.Conn.Write(b)
}

// Close implements net.Conn.
func (c *streamConn) Close() error {
	c.overdue.Stop()
	err := c.Conn.Close()
	c.once.Do(func() {
		c.of.mu.Lock()
		delete(c.of.conns, c)
		if c.accepted {
			c.of.hungUp = time.Now()
		}
		c.of.mu.Unlock()
		if c.accepted {
			c.of.handlers.Done()
		}
	})
	return err
}
