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
	if err := s.cfg.Instances.refusal(c.peer); err != nil {
		return err
	}
	return s.currentVerifier().checkKey(addr, c.peer, c.presented[0])
}

// RefuseTooOld closes the connections of a member whose program is too old, including those of Raft. It refuses new ones
// until the member has restarted. The handshake cannot do that by itself, because it does not name the program's version.
func (s *Server) RefuseTooOld(id cluster.NodeID, why error) {
	if s.cfg.Instances == nil {
		return
	}
	s.refusals.Note(string(id), "connection", why)
	s.cfg.Instances.refuseRun(id, why)
	s.Prune()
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
