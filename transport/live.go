package transport

import (
	"fmt"

	"github.com/gatesync/gatesync/cluster"
)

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
	return s.currentVerifier().checkKey(addr, c.peer, c.presented[0])
}

// Prune closes the open connections that would now be refused: the peer is no
// member any more, has a wrong key, or no trusted CA stands behind its certificate. A certificate
// that has expired or was renewed closes nothing. The caller must call Prune
// after each change of the members or CAs. Prune returns the peers whose
// connections it has closed. A connection that is in its handshake meanwhile
// judges itself again when it is added.
func (s *Server) Prune() (cut []cluster.NodeID) {
	for _, conn := range s.live.List() {
		c := conn.(*peerConn)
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
