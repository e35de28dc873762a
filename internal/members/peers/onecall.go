package peers

import "github.com/gatesync/gatesync/cluster"

// A hello carries the states of both ends. So on a good link, the member with the smaller id calls each second,
// and the other one only calls to learn that its own direction still works.

const (
	// callOverdue is when a member that calls each second has missed a call.
	callOverdue = helloInterval * 3 / 2
	// ownCallOverdue is when a node calls a member anyway.
	ownCallOverdue = helloInterval * 7 / 2
)

// noteCall notes that a member has said hello.
func (p *Heartbeats) noteCall(caller cluster.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.of(caller).called = p.cfg.Now()
}

// leavesCallTo reports whether a member's next hello can take the place of this node's.
func (p *Heartbeats) leavesCallTo(id cluster.NodeID, otherMembers int) bool {
	link := p.cfg.Links.To(id)
	isSlow := link.Slack() > 0 || link.SlowThere.Load() // each end measures the link with its own calls
	isPair := otherMembers == 1                         // a refused call shows at once that the partner has stopped
	if id > p.cfg.Self || isSlow || isPair {
		return false
	}

	h, _ := p.Last(id)
	now := p.cfg.Now()
	isCalling := now.Sub(h.called) < callOverdue && !h.State.GetStopping()
	isReached := h.Err == nil && now.Sub(h.Reached) < ownCallOverdue
	return isCalling && isReached
}
