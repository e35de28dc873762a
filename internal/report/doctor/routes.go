package doctor

import (
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// This file knows the members to which the doctor needs no connection of its own (docs/restricted.md).

// reached reports whether this node can connect to the member. Its daemon may have a proxy that the doctor lacks.
func (m Member) reached() bool { return m.Err == "" || m.ReachedByDaemon }

// isOutOfReach reports whether the member runs, and this observer need not connect to it.
func (c Cluster) isOutOfReach(m Member) bool { return c.Observer && m.Heard && !m.reached() }

// explainRoute notes why a failed connection is expected, and reports whether it is.
func explainRoute(s *checkBuilder, c Cluster, m Member) bool {
	switch {
	case m.Successor != "":
		return false
	case m.Observer && m.Heard: // it opens all its connections itself
	case m.Observer && !c.Running:
		s.note(m.Name, "this observer takes no connection from here, so only a node with a running daemon knows whether it runs")
	case m.ReachedByDaemon && m.DaemonProxy != "":
		s.note(m.Name, "the daemon reaches it through the proxy %s, which this command does not use", m.DaemonProxy)
	case m.ReachedByDaemon:
		s.note(m.Name, "the daemon reaches it without the proxy of this command")
	case c.isOutOfReach(m): // checkReach reports all of them together
	default:
		return false
	}
	return true
}

// checkReach says what an observer cannot do, because it reaches only some of the running members.
func checkReach(s *checkBuilder, c Cluster) {
	blocked := lists.Filter(c.Members, func(m Member) bool { return !m.Observer && c.isOutOfReach(m) })
	if len(blocked) == 0 {
		return
	}

	names := strings.Join(lists.Map(blocked, func(m Member) string { return m.Name }), ", ")
	voters := lists.Filter(c.Members, func(m Member) bool { return m.Voter })
	const remedy = "if this node is to send changes, allow its outgoing connections to the port of those members"
	if reachesMajority := 2*lists.Count(voters, Member.reached) > len(voters); reachesMajority {
		s.warn("", remedy, "this observer does not reach %s, so it cannot send changes if votes move or a voter fails", names)
	} else {
		s.warn("", remedy, "this observer does not reach %s, so it receives changes and cannot send any", names)
	}
}
