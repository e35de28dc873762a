package transport

import (
	"crypto/x509"
	"net"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

// The number of connections that one peer may have open here, by their use. A
// peer needs one for its calls, one more while it changes its address, and a few
// for Raft. A further one closes the oldest of the same peer. So the remains of a
// stopped peer do no harm, and a hostile peer harms only itself.
const (
	maxCalling = 4
	maxRafting = 16
)

// admitted returns the open connections that a peer has made with a protocol, the oldest first.
func (s *Server) admitted(peer cluster.NodeID, protocol string) []net.Conn {
	return slices.DeleteFunc(s.live.List(), func(conn net.Conn) bool {
		c := conn.(*peerConn)
		return c.peer != peer || c.protocol != protocol
	})
}

// closeSurplus closes the oldest of them if there are too many.
func (s *Server) closeSurplus(peer cluster.NodeID, protocol string) {
	most := maxCalling
	if protocol == protoRaft {
		most = maxRafting
	}
	open := s.admitted(peer, protocol)
	for _, c := range open[:max(0, len(open)-most)] {
		_ = c.Close()
	}
}

// endWith closes c when the first certificate of its chain expires. A node that
// has renewed its certificate connects again, and any other node is told why it
// is refused.
func (c *peerConn) endWith(chain []*x509.Certificate, now time.Time) {
	end := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
	t := time.AfterFunc(end.Sub(now), func() { _ = c.Close() })
	c.whenClosed(func() { t.Stop() })
}
