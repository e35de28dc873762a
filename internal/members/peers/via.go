package peers

import "github.com/gatesync/gatesync/cluster"

// Via returns the member that has relayed the newest state of another one, and so knows a route to it.
func (p *Heartbeats) Via(id cluster.NodeID) (via cluster.NodeID, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b, ok := p.below[id]
	return b.via, ok && p.cfg.Now().Sub(b.at) <= relayedStateTTL
}
