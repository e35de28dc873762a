package connset

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

// Set is a set of open sockets. Safe for concurrent use.
type Set struct {
	Max   int                 // 0: no bound
	Spare func(net.Conn) bool // reports whether a connection must stay; nil: none must

	mu     sync.Mutex
	order  []net.Conn // oldest first
	closed bool
}

// Accept adds the connections to ln and passes them to start, which must not block. pause returns the wait after
// an error that passes, such as a lack of file descriptors. Accept returns when ln is closed, with nil if ctx has ended.
func (s *Set) Accept(ctx context.Context, ln net.Listener, pause func(error) time.Duration, start func(net.Conn)) error {
	for {
		switch c, err := ln.Accept(); {
		case err == nil && s.Add(c):
			start(c)
		case err == nil:
			_ = c.Close()
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		case await.For(ctx, pause(err)) != nil:
			return nil
		}
	}
}

// Add adds c. If there are too many, it closes the oldest connection of
// the host that has the most. An honest handshake takes milliseconds, so the old
// ones belong to other callers, and a host that floods this node closes its own
// connections. Add returns false if the set is closed, or if no
// connection may be closed.
func (s *Set) Add(c net.Conn) (ok bool) {
	s.mu.Lock()
	var out net.Conn
	if s.Max > 0 && len(s.order) >= s.Max && !s.closed {
		out = s.worst()
		s.drop(out)
	}
	if ok = !s.closed && (s.Max == 0 || len(s.order) < s.Max); ok {
		s.order = append(s.order, c)
	}
	s.mu.Unlock()
	if out != nil {
		_ = out.Close() // a callback of the connection may need the lock
	}
	return ok
}

// worst returns the oldest connection of the host that has the most, of those
// that may be closed, and nil if there is none.
func (s *Set) worst() net.Conn {
	var candidates []net.Conn
	count := map[string]int{}
	for _, c := range s.order {
		if s.Spare == nil || !s.Spare(c) {
			candidates = append(candidates, c)
			count[HostOf(c)]++
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	return slices.MaxFunc(candidates, func(a, b net.Conn) int { return count[HostOf(a)] - count[HostOf(b)] })
}

// HostOf returns the address of the other end without its port.
func HostOf(c net.Conn) string { return Host(c.RemoteAddr()) }

// Host returns an address without its port, or "" for nil.
func Host(addr net.Addr) string {
	if addr == nil {
		return ""
	}
	host, _, err := net.SplitHostPort(addr.String())
	if err != nil {
		return addr.String()
	}
	return host
}

// Remove forgets a connection. It returns false if Add has closed it.
func (s *Set) Remove(c net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.drop(c)
}

// drop is Remove for a caller that holds mu.
func (s *Set) drop(c net.Conn) bool {
	before := len(s.order)
	s.order = slices.DeleteFunc(s.order, func(o net.Conn) bool { return o == c })
	return len(s.order) < before
}

// List returns the connections, the oldest first.
func (s *Set) List() []net.Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.order)
}

// Close closes every connection and the set.
func (s *Set) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	for _, c := range s.List() {
		_ = c.Close()
	}
}
