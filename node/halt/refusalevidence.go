package halt

import (
	"errors"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/transport"
)

// leaderSearchTimeout is how long a node that has not read its log looks for a leader of its own
// incarnation. Only then does it accept that the cluster was recovered without it. A leader
// calls within half a heartbeat.
const leaderSearchTimeout = 5 * time.Second

// refusalEvidence holds the facts from which this node decides whether to trust another node's refusal.
type refusalEvidence struct {
	life    bool // the other node says that the cluster has a newer incarnation
	read    bool // this node has read its log, so it knows the members
	member  bool // the other node is a member in the log
	removed bool // the log held the removal of the other node at the start, committed or not
	named   bool // the other node is in the address book
	// alone is how long this node has known no leader of its own incarnation.
	alone time.Duration
}

// doubt returns why the other node is not believed, or not yet. It returns "" if the node
// is believed.
//
// A signature does not prove a newer incarnation. A node that was removed and then
// recovered while it was cut off has the CA's key, too. In contrast, this node believes at
// once that its data directory is a copy or an old one, because it might vote twice.
func (w refusalEvidence) doubt() string {
	switch {
	case w.read && !w.member:
		return "it is not a member of the cluster"
	case w.read:
		return ""
	case w.removed:
		return "it was removed from the cluster, as this node's log says"
	case !w.life:
		return ""
	case !w.named:
		return "this node has not read its log, and does not know it"
	case w.alone < leaderSearchTimeout:
		return readsFirst
	}
	return ""
}

const readsFirst = "this node reads its log first"

// speaker returns the member that refused this node.
func speaker(err error) cluster.NodeID {
	var (
		life *transport.IncarnationError
		twin *transport.TwinError
		back *transport.WentBackError
	)
	switch {
	case errors.As(err, &life):
		return life.Node
	case errors.As(err, &twin):
		return twin.Node
	case errors.As(err, &back):
		return back.Node
	}
	return ""
}
