package web

import (
	"container/list"
	"net"
	"sync"
)

// maxConns is the maximum of open connections. Probes and scrapers need a few.
const maxConns = 256

// boundedListener is a listener with at most max open connections. Each further one closes
// the oldest, because a probe ends within milliseconds and an old connection is
// broken or hostile.
type boundedListener struct {
	net.Listener
	max int

	mu   sync.Mutex
	open list.List // of net.Conn, oldest first
}

// Accept implements net.Listener.
func (b *boundedListener) Accept() (net.Conn, error) {
	c, err := b.Listener.Accept()
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open.Len() >= b.max {
		_ = b.open.Remove(b.open.Front()).(net.Conn).Close()
	}
	return &boundedConn{Conn: c, of: b, at: b.open.PushBack(c)}, nil
}

type boundedConn struct {
	net.Conn
	of *boundedListener
	at *list.Element
}

// Close implements net.Conn.
func (c *boundedConn) Close() error {
	c.of.mu.Lock()
	c.of.open.Remove(c.at) // does nothing when Accept has removed it
	c.of.mu.Unlock()
	return c.Conn.Close()
}
