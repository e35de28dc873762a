package vhost

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// Go sets these for each TCP connection.
const (
	keepAliveInterval = 15 * time.Second
	keepAliveProbes   = 9
)

// conn is one end of a connection. A write never waits, because crypto/tls holds a mutex meanwhile.
type conn struct {
	w      *World
	task   *Task
	local  endpoint
	dialed route
	peer   *conn
	wake   await.Signal // for Read

	unsent        []segment         // they wait for the link
	inbox         []segment         // they have arrived, or are on their way
	acks          []acknowledgement // on their way back
	delivered     int64
	readDeadline  time.Time
	writeDeadline time.Time
	closed        bool
	broken        error
	lostProbes    int
}

// segment is data, or the end of a stream.
type segment struct {
	data    []byte
	end     error
	arrives time.Time
}

func newConn(t *Task, local endpoint, dialed route) *conn {
	c := &conn{w: t.m.w, task: t, local: local, dialed: dialed, wake: await.NewSignal()}
	c.w.conns[c] = struct{}{}
	return c
}

func (c *conn) LocalAddr() net.Addr  { return c.local.addr() }
func (c *conn) RemoteAddr() net.Addr { return c.peer.local.addr() }

func (c *conn) Read(b []byte) (int, error) {
	for {
		n, again, err := c.take(b)
		if n > 0 || err != nil || len(b) == 0 {
			return n, err
		}
		var due <-chan time.Time
		if !again.IsZero() {
			due = time.After(time.Until(again))
		}
		select {
		case <-c.wake:
		case <-due:
		}
	}
}

// take reads what has arrived. Otherwise it returns when to look again, or zero.
func (c *conn) take(b []byte) (n int, again time.Time, err error) {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	if err := c.failure("read", c.readDeadline); err != nil || len(c.inbox) == 0 || c.task.m.frozen {
		return 0, c.readDeadline, err
	}
	switch s := &c.inbox[0]; {
	case s.arrives.After(time.Now()):
		if c.readDeadline.IsZero() || s.arrives.Before(c.readDeadline) {
			return 0, s.arrives, nil
		}
		return 0, c.readDeadline, nil
	case s.end != nil:
		return 0, again, s.end
	default:
		n = copy(b, s.data)
		if s.data = s.data[n:]; len(s.data) == 0 {
			c.inbox = c.inbox[1:]
		}
		return n, again, nil
	}
}

func (c *conn) failure(op string, deadline time.Time) error {
	switch {
	case c.closed:
		return c.peer.local.fail(op, net.ErrClosed)
	case c.broken != nil:
		return c.peer.local.fail(op, c.broken)
	case !deadline.IsZero() && !time.Now().Before(deadline):
		return c.peer.local.fail(op, os.ErrDeadlineExceeded)
	}
	return nil
}

func (c *conn) Write(b []byte) (int, error) {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	if err := c.failure("write", c.writeDeadline); err != nil || len(b) == 0 {
		return 0, err
	}
	c.unsent = append(c.unsent, segment{data: bytes.Clone(b)})
	c.transmit()
	return len(b), nil
}

func (c *conn) passes() bool {
	return c.w.passes(c.task.m, c.peer.task.m) && !c.w.links[c.dialed].Firewall
}

// transmit sends what has waited for the link. A peer that has forgotten the connection resets it.
func (c *conn) transmit() {
	from, to := c.task.m, c.peer.task.m
	if from.off {
		c.unsent = nil
		c.peer.inbox = slices.DeleteFunc(c.peer.inbox, func(s segment) bool { return time.Until(s.arrives) > c.w.delay(from, to) })
	}
	if len(c.inbox) > 0 {
		c.wake.Send() // the machine may have thawed
	}
	switch {
	case len(c.unsent) == 0 || !c.passes():
	case !c.peer.closed:
		for _, s := range c.unsent {
			c.send(s)
		}
		c.unsent = nil
	case c.peer.passes():
		c.reset()
	}
	if c.closed && (len(c.unsent) == 0 || c.peer.closed) {
		delete(c.w.conns, c)
	}
}

// packetSize is the unit in which data arrives over a link with a limited rate.
const packetSize = 1400

// acknowledgement tells a sender that some bytes have arrived.
type acknowledgement struct {
	size    int
	arrives time.Time
}

// send queues a segment behind all that the link has yet to carry. The queue has no limit.
func (c *conn) send(s segment) {
	from, to := c.task.m, c.peer.task.m
	way := route{from, to}
	leaves := time.Now()
	if rate := c.w.links[way].Rate; rate > 0 {
		for ; len(s.data) > packetSize; s.data = s.data[packetSize:] {
			c.send(segment{data: s.data[:packetSize]})
		}
		leaves = lists.Latest(leaves, c.w.busyUntil[way]).Add(time.Duration(len(s.data)) * time.Second / time.Duration(rate))
		c.w.busyUntil[way] = leaves
	}

	s.arrives = leaves.Add(c.w.delay(from, to))
	c.peer.inbox = append(c.peer.inbox, s)
	c.peer.wake.Send()
	c.takeAcks()
	c.acks = append(c.acks, acknowledgement{len(s.data), s.arrives.Add(c.w.delay(to, from))})
}

func (c *conn) takeAcks() {
	for len(c.acks) > 0 && !c.acks[0].arrives.After(time.Now()) {
		c.delivered += int64(c.acks[0].size)
		c.acks = c.acks[1:]
	}
}

// Delivered returns the acknowledged bytes, as TCP_INFO does, and reports whether the connection is open.
func (c *conn) Delivered() (int64, bool) {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	c.takeAcks()
	return c.delivered, !c.closed
}

func (c *conn) reset() {
	c.unsent = nil
	c.peer.send(segment{end: c.peer.local.fail("read", syscall.ECONNRESET)})
}

// keepAlive ends the connections whose peers are gone.
func (w *World) keepAlive() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.conns {
		switch {
		case c.task.m.frozen:
		case !c.passes() || !c.peer.passes():
			if c.lostProbes++; c.lostProbes > keepAliveProbes {
				c.broken = syscall.ETIMEDOUT
				c.wake.Send()
			}
		case c.peer.closed:
			c.reset()
		default:
			c.lostProbes = 0
		}
	}
}

func (c *conn) Close() error { return c.update(c.close) }

func (c *conn) close() {
	if !c.closed {
		c.closed, c.unsent = true, append(c.unsent, segment{end: io.EOF})
		c.transmit()
		c.wake.Send()
	}
}

func (c *conn) SetDeadline(t time.Time) error {
	return c.update(func() { c.readDeadline, c.writeDeadline = t, t })
}

func (c *conn) SetReadDeadline(t time.Time) error  { return c.update(func() { c.readDeadline = t }) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.update(func() { c.writeDeadline = t }) }

func (c *conn) update(fn func()) error {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	fn()
	c.wake.Send()
	return nil
}
