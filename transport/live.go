package transport

import (
	"fmt"
	"sync"

	"github.com/gatesync/gatesync/cluster"
)

// liveConns holds the open connections with members. Safe for concurrent use.
type liveConns struct{ all sync.Map }

// add stores a connection until it is closed. It must be called before the
// connection is used.
func (l *liveConns) add(c *peerConn) {
	l.all.Store(c, nil)
	c.whenClosed(func() { l.all.Delete(c) })
}

func (l *liveConns) list() (all []*peerConn) {
	for c := range l.all.Range {
		all = append(all, c.(*peerConn))
	}
	return all
}

// stands judges an open connection by the present members and CAs. It returns nil
// if the connection may stay.
func (s *Server) stands(c *peerConn) error {
	addr := c.RemoteAddr().String()
	if _, err := chainTo(c.presented, s.cfg.Identity.now.Load().roots, c.usage); err != nil {
		return &WrongClusterError{Addr: addr, Ours: s.cfg.ClusterID, Theirs: s.cfg.ClusterID, Err: err}
	}
	if !s.cfg.Member(c.peer) {
		return fmt.Errorf("%s at %s: %w", c.peer, addr, cluster.ErrNotMember)
	}
	return nil
}

// Prune closes the open connections that would now be refused: the peer is no
// member any more, or no trusted CA stands behind its certificate. A certificate
// that has expired or was renewed closes nothing. The caller must call Prune
// after each change of the members or CAs. Prune returns the peers whose
// connections it has closed. A connection that is in its handshake meanwhile
// judges itself again when it is added.
func (s *Server) Prune() (cut []cluster.NodeID) {
	for _, c := range s.live.list() {
		if s.stands(c) == nil {
			continue
		}
		_ = c.Close()
		cut = append(cut, c.peer)
	}
	for _, id := range s.peers.known() {
		if !s.cfg.Member(id) {
			s.peers.forget(id)
		}
	}
	return cut
}
