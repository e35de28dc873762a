package transport

import "github.com/gatesync/gatesync/transport/linkstate"

// Links returns the measurements of the links to the members.
func (s *Server) Links() *linkstate.Links { return &s.links }

// measure makes a member's connection report to its link.
func (s *Server) measure(c *peerConn) {
	link := s.links.To(c.peer)
	if socket, ok := c.NetConn().(*linkstate.Conn); ok {
		socket.ReportTo(link)
	}

	// Raft needs a first value before any hello has been answered.
	if link.RoundTrip() == 0 && c.roundTrip > 0 {
		link.NoteRoundTrip(c.roundTrip)
	}
}
