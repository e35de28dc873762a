package sim

import (
	"time"

	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/syncer/operation"
)

// supervisorOptions returns SwitchOptions in which operations take time, and operators request more of them.
func supervisorOptions(seed uint64) Options {
	o := SwitchOptions(seed)
	o.overlaps = true
	return o
}

// supervisor carries out the decisions of the real operation.Queue. It is in the daemon's memory.
type supervisor struct {
	queue    operation.Queue
	requests map[operation.ID]request
	moves    int
}

// request is an operation that has its effect after it has run for at most some time.
type request struct {
	kind   operation.Kind
	takes  time.Duration
	effect func()
}

// request asks for a ticket, unless one of that kind runs or waits.
func (n *node) request(r request) {
	s := n.standby.supervisor
	for _, other := range s.requests {
		if other.kind == r.kind {
			return
		}
	}
	s.requests[s.queue.Add(r.kind)] = r
	n.decideTickets(s)
}

// requestMove is request for a move, which is dropped as the real one if another has come first.
func (n *node) requestMove(o relocate.Options, takes time.Duration, effect func()) {
	s := n.standby.supervisor
	moves := s.moves
	n.request(request{o.Kind(false), takes, func() {
		if moves == s.moves || !o.Relative() {
			effect()
		}
	}})
}

func (n *node) decideTickets(s *supervisor) {
	for _, d := range s.queue.Next(operation.Idle) {
		switch r := s.requests[d.ID]; {
		case d.Treatment != operation.Runs:
			n.w.trace("node %d: %s gives way to %s", n.index, d.Kind, d.By)
			n.endTicket(s, d.ID, func() {})
			if d.Kind == operation.Reconfigure && n.alive {
				n.request(r)
			}
		case n.w.opt.overlaps && r.takes > 0:
			n.w.trace("node %d: %s begins", n.index, d.Kind)
			n.w.after(n.w.some(r.takes), func() { n.endTicket(s, d.ID, r.effect) })
		default:
			n.endTicket(s, d.ID, r.effect)
		}
	}
}

// endTicket does nothing if the ticket or its daemon has ended before.
func (n *node) endTicket(s *supervisor, id operation.ID, effect func()) {
	if _, open := s.requests[id]; open && n.alive && n.standby.supervisor == s {
		effect()
		delete(s.requests, id)
		s.queue.End(id)
		n.decideTickets(s)
	}
}

// scheduleOperations lets an operator change settings and begin moves. Both can take longer than a failover may.
func (n *node) scheduleOperations(s *supervisor) {
	w := n.w
	w.after(w.some(20*time.Second), func() {
		if w.faultsEnded || !n.alive || n.standby.supervisor != s {
			return
		}

		n.scheduleOperations(s)
		if w.chance(0.5) {
			n.requestMove(relocate.Options{Dir: "a disk that fills up"}, 20*time.Second, func() {})
			return
		}
		n.request(request{operation.Reconfigure, 20 * time.Second, func() { // it waits for a hook
			w.trace("node %d opens its tree with new settings", n.index)
			n.openTree()
			n.readLog()
		}})
	})
}
