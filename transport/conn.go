package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/transport/connset"
)

// peerConn is a connection with an identified peer.
type peerConn struct {
	*tls.Conn
	peer     cluster.NodeID // "" for a joiner
	protocol string         // that the caller has named; "" if this node has dialed
	// The certificates of the peer, which are judged again when the CAs change.
	presented []*x509.Certificate
	usage     x509.ExtKeyUsage
	chain     []*x509.Certificate // in the verified order: leaf … root
	roundTrip time.Duration       // estimated from the handshake; 0 if the peer has dialed
	busy      atomic.Int32        // number of open calls of a joiner

	mu      sync.Mutex
	closed  bool
	release []func() // called once, when the connection is closed
}

// whenClosed calls fn when c is closed, and at once if it is closed already.
func (c *peerConn) whenClosed(fn func()) {
	c.mu.Lock()
	closed := c.closed
	if !closed {
		c.release = append(c.release, fn)
	}
	c.mu.Unlock()
	if closed {
		fn()
	}
}

// addTo keeps c in a set until c is closed. It reports whether the set has taken it.
func (c *peerConn) addTo(set *connset.Set) bool {
	ok := set.Add(c)
	c.whenClosed(func() { set.Remove(c) })
	return ok
}

// Close closes the socket without TLS's farewell, which may block on a peer that
// does not read. Both protocols mark the ends of their messages themselves.
func (c *peerConn) Close() error {
	err := c.Conn.NetConn().Close()
	c.mu.Lock()
	release := c.release
	c.closed, c.release = true, nil
	c.mu.Unlock()
	for _, fn := range release {
		fn()
	}
	return err
}

// handoff is a net.Listener for connections that were accepted and identified
// elsewhere.
type handoff struct {
	addr  net.Addr
	conns chan net.Conn
	open  context.Context // until Close
	close context.CancelFunc
}

func newHandoff(addr net.Addr) *handoff {
	open, stop := context.WithCancel(context.Background())
	return &handoff{addr: addr, conns: make(chan net.Conn), open: open, close: stop}
}

// deliver waits until Accept returns c, and otherwise closes c.
func (h *handoff) deliver(ctx context.Context, c net.Conn) {
	select {
	case h.conns <- c:
	case <-h.open.Done():
		_ = c.Close()
	case <-ctx.Done():
		_ = c.Close()
	}
}

func (h *handoff) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case <-h.open.Done():
		return nil, net.ErrClosed
	}
}

func (h *handoff) Close() error {
	h.close()
	return nil
}

func (h *handoff) Addr() net.Addr { return h.addr }
