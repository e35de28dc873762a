package halt

import "github.com/gatesync/gatesync/cluster"

// comparison is the result of comparing one voter's digest with this node's state.
type comparison struct {
	id       cluster.NodeID
	leads    bool
	known    bool // its digest was compared; the fields below count only then
	awaited  bool // it has sent a digest that this node cannot compare yet
	differs  bool
	disputes bool // it has evidence that the leader is wrong
}

// tally has everything from which a node decides whether its state is the cluster's.
type tally struct {
	leads, votes bool // this node
	rebuilt      bool // this node got its whole state from the leader a short time ago
	voters       int  // all of them, also those that are down
	others       []comparison
}

// conclusion is what a node concludes from a tally. The zero value means that all is well.
type conclusion struct {
	diverged bool           // this node must not be ready
	rebuild  bool           // it abandons its state
	disputes bool           // it tells the leader that the leader is wrong
	handOver cluster.NodeID // it leads, and makes this voter the leader
}

// judge decides whose state is the cluster's. That is the leader's, with two exceptions: a
// majority of the voters agrees on another state, or a voter differs although it has just been
// rebuilt from the leader's log. The leader then hands over, and is judged like any other node.
func (t tally) judge() conclusion {
	agreeing, awaited := 0, false
	if t.votes {
		agreeing++
	}
	var leaderDiffers bool
	var disputing cluster.NodeID
	for _, o := range t.others {
		switch {
		case !o.known:
			awaited = awaited || o.awaited
		case !o.differs:
			agreeing++
		case o.leads:
			leaderDiffers = true
		case o.disputes:
			disputing = o.id
		}
	}
	majority := agreeing > t.voters/2
	switch {
	case t.leads && disputing != "" && !majority && !t.rebuilt:
		return conclusion{diverged: true, handOver: disputing}
	case t.leads || !leaderDiffers:
		return conclusion{}
	case majority:
		return conclusion{disputes: true}
	case t.rebuilt: // another rebuild would give the same state
		return conclusion{diverged: true, disputes: true}
	}
	return conclusion{diverged: true, rebuild: !awaited}
}
