package transport

import (
	"strconv"

	"github.com/gatesync/gatesync/cluster"
)

// Arbiter lets an incarnation win against a newer one that began by mistake. A caller names the newer one
// in ALPN, and a server in its greeting. The methods must not block.
type Arbiter interface {
	// Overrules returns the incarnation whose nodes should return to this node's, or 0.
	Overrules() cluster.Incarnation
	// Overruled is called when a node with a valid certificate names this node's incarnation. It may be no member.
	Overruled(by cluster.NodeID, theirs cluster.Incarnation)
}

func overruleName(in cluster.Incarnation) string {
	return "gatesync-overrules/1:" + strconv.FormatUint(uint64(in), 10)
}

func overrules(a Arbiter) cluster.Incarnation {
	if a == nil {
		return 0
	}
	return a.Overrules()
}

func overruled(a Arbiter, by cluster.NodeID, theirs Instance) {
	if a != nil && by != "" {
		a.Overruled(by, theirs.incarnation())
	}
}
