package vhost

import (
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

const (
	// latency is the time of a packet between two machines.
	latency       = 200 * time.Microsecond
	firstFreePort = 32768
	backlog       = 1024
	// connectTimeout is when Linux gives up a connection that gets no answer.
	connectTimeout = 127 * time.Second
)

// Link is the way from one machine to another. The zero value is a working LAN.
type Link struct {
	// Cut holds back all data in this direction. No connection can be made in either.
	Cut bool
	// Firewall cuts only the connections that are made in this direction.
	Firewall bool
	Delay    time.Duration
	// Rate limits all connections together, in bytes per second. 0 means no limit.
	Rate int
}

type route struct{ from, to *Machine }

// SetLink changes the link in one direction.
func (w *World) SetLink(from, to *Machine, l Link) { w.change(func() { w.links[route{from, to}] = l }) }

// Heal repairs all links.
func (w *World) Heal() { w.change(func() { clear(w.links) }) }

func (w *World) passes(from, to *Machine) bool {
	return from.runs() && to.runs() && !w.links[route{from, to}].Cut
}

func (w *World) delay(from, to *Machine) time.Duration {
	if from == to {
		return w.links[route{from, to}].Delay
	}
	return latency + w.links[route{from, to}].Delay
}

type listener struct {
	task    *Task
	key     string
	addr    net.Addr
	private bool // it listens on 127.0.0.1
	waiting chan *conn
	closed  chan struct{}
}

// endpoint is a parsed address.
type endpoint struct {
	network string
	ip      netip.Addr
	key     string // see Machine.listeners
}

func localhost() netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, 1}) }

func parseEndpoint(network, address string) (e endpoint, err error) {
	e = endpoint{network: network, ip: localhost()}
	if network == "unix" {
		e.key, err = filepath.EvalSymlinks(address)
		return e, err
	}
	host, port, err := net.SplitHostPort(address)
	switch e.key = port; {
	case err != nil || host == "localhost":
	case host == "":
		e.ip = netip.IPv4Unspecified()
	default:
		if e.ip, err = netip.ParseAddr(host); err != nil {
			err = &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
		}
	}
	return e, err
}

func (e endpoint) addr() net.Addr {
	if e.network == "unix" {
		return &net.UnixAddr{Name: e.key, Net: e.network}
	}
	port, _ := strconv.Atoi(e.key) // a service's name is shown as 0
	return &net.TCPAddr{IP: e.ip.AsSlice(), Port: port}
}

func (e endpoint) fail(op string, err error) error {
	return &net.OpError{Op: op, Net: e.network, Addr: e.addr(), Err: err}
}

func (w *World) freePort() string {
	if w.lastPort++; w.lastPort == 1<<16 {
		w.lastPort = firstFreePort
	}
	return strconv.Itoa(w.lastPort)
}

// Listen implements platform.Network. An empty file stands for a Unix socket.
func (t *Task) Listen(network, address string) (net.Listener, error) {
	if network == "unix" {
		if err := os.WriteFile(address, nil, 0o600); err != nil {
			return nil, err
		}
	}
	e, err := parseEndpoint(network, address)
	if err != nil {
		return nil, e.fail("listen", err)
	}
	t.m.w.mu.Lock()
	defer t.m.w.mu.Unlock()
	if e.key == "0" {
		e.key = t.m.w.freePort()
	}
	switch {
	case t.ctx.Err() != nil:
		return nil, e.fail("listen", net.ErrClosed)
	case t.m.listeners[e.key] != nil:
		return nil, e.fail("listen", os.NewSyscallError("bind", syscall.EADDRINUSE))
	}
	l := &listener{
		task: t, key: e.key, addr: e.addr(), private: e.ip == localhost(), waiting: make(chan *conn, backlog), closed: make(chan struct{}),
	}
	t.m.listeners[e.key] = l
	return l, nil
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.waiting:
		return c, nil
	case <-l.closed:
		return nil, &net.OpError{Op: "accept", Net: l.addr.Network(), Addr: l.addr, Err: net.ErrClosed}
	}
}

func (l *listener) Close() error {
	l.task.m.w.change(l.close)
	return nil
}

func (l *listener) close() {
	if l.task.m.listeners[l.key] != l {
		return
	}
	delete(l.task.m.listeners, l.key)
	close(l.closed)
	for {
		select {
		case c := <-l.waiting:
			c.close()
		default:
			return
		}
	}
}

// Dial implements platform.Network.
func (t *Task) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	e, err := parseEndpoint(network, address)
	if err != nil {
		return nil, e.fail("dial", err)
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	for {
		changed := t.m.w.changed.Next()
		if to, roundTrip := t.route(e.ip); to != nil && await.For(ctx, roundTrip) == nil {
			return t.connect(to, e)
		}
		select {
		case <-ctx.Done():
			return nil, e.fail("dial", ctx.Err())
		case <-changed:
		}
	}
}

// route returns the machine with an address, or nil if it does not answer.
func (t *Task) route(ip netip.Addr) (to *Machine, roundTrip time.Duration) {
	w := t.m.w
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range w.machines {
		named := m.IP == ip || m == t.m && (ip == localhost() || ip.IsUnspecified())
		if named && w.passes(t.m, m) && w.passes(m, t.m) && !w.links[route{t.m, m}].Firewall {
			return m, w.delay(t.m, m) + w.delay(m, t.m)
		}
	}
	return nil, 0
}

func (t *Task) connect(to *Machine, e endpoint) (net.Conn, error) {
	w := t.m.w
	w.mu.Lock()
	defer w.mu.Unlock()
	l := to.listeners[e.key]
	switch {
	case t.ctx.Err() != nil || to.off:
		return nil, e.fail("dial", os.NewSyscallError("connect", syscall.EHOSTUNREACH))
	case l == nil && to.Accepts != nil && to.Accepts(e.key):
		client, server := net.Pipe()
		return client, server.Close()
	case l == nil || l.private && to != t.m || len(l.waiting) == backlog:
		return nil, e.fail("dial", os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	own := endpoint{network: e.network, ip: t.m.IP, key: w.freePort()}
	if e.ip == localhost() {
		own.ip = e.ip
	}
	client, server := newConn(t, own, route{t.m, to}), newConn(l.task, e, route{t.m, to})
	client.peer, server.peer = server, client
	l.waiting <- server
	return client, nil
}

// Owns implements platform.Network.
func (t *Task) Owns(ip netip.Addr) bool {
	t.m.w.mu.Lock()
	defer t.m.w.mu.Unlock()
	return t.m.IP == ip
}
