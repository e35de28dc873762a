package target

import (
	"net"
	"slices"
	"sync"
)

// unauthenticatedConns holds the connections to a listening target that have not presented its token
// yet. When there are too many, the oldest one of the host with the most is closed. A real pusher
// presents its token within milliseconds, so idle connections evict each other and not the pushers.
// Safe for concurrent use.
type unauthenticatedConns struct {
	limit int

	mu    sync.Mutex
	conns []net.Conn // oldest first
}

// add adds a connection, and closes another one if there are too many.
func (s *unauthenticatedConns) add(c net.Conn) {
	s.mu.Lock()
	var out net.Conn
	if len(s.conns) >= s.limit {
		i := s.victim()
		out = s.conns[i]
		s.conns = slices.Delete(s.conns, i, i+1)
	}
	s.conns = append(s.conns, c)
	s.mu.Unlock()
	if out != nil {
		_ = out.Close()
	}
}

// victim returns the index of the oldest connection of the host with the most.
func (s *unauthenticatedConns) victim() int {
	count, most := map[string]int{}, 0
	for _, c := range s.conns {
		count[hostOf(c)]++
		most = max(most, count[hostOf(c)])
	}
	return slices.IndexFunc(s.conns, func(c net.Conn) bool { return count[hostOf(c)] == most })
}

// remove forgets a connection. It returns false if add has closed it.
func (s *unauthenticatedConns) remove(c net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.conns)
	s.conns = slices.DeleteFunc(s.conns, func(x net.Conn) bool { return x == c })
	return len(s.conns) < n
}

func hostOf(c net.Conn) string {
	host, _, err := net.SplitHostPort(c.RemoteAddr().String())
	if err != nil {
		return c.RemoteAddr().String()
	}
	return host
}
