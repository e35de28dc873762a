package node

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/policy/pair"
	"github.com/gatesync/gatesync/pulse"
)

// errOverruled stops a node of a takeover that has met the majority.
var errOverruled = errors.New("a pair has recovered by itself, but the cluster had other members by then; this node returns to them")

// arbiter settles the meeting of a pair's takeover with a cluster that was no longer that pair. The port
// calls it once the log is open. It is safe for concurrent use.
type arbiter struct {
	node    *storage
	rival   atomic.Uint64 // the newer incarnation that this node has met last
	returns chan cluster.Incarnation
}

func (n *storage) pairView() (pair.View, error) {
	return pair.ViewOf(n.log, n.file.Node, n.file.CurrentIncarnation(), n.began.Format)
}

// metOutsider records a node of another incarnation that is no member, or does not take this node for one.
func (n *storage) metOutsider(id cluster.NodeID, address string, in cluster.Incarnation) {
	n.otherClusters.Met(id, address, in)
	n.arbiter.met(in)
}

func (a *arbiter) met(in cluster.Incarnation) {
	if in > a.node.file.CurrentIncarnation() {
		a.rival.Store(uint64(in))
	}
}

// Overrules implements transport.Arbiter. A node that has returned tells the others, which the majority may not know.
func (a *arbiter) Overrules() cluster.Incarnation {
	if rival := cluster.Incarnation(a.rival.Load()); rival != 0 && a.node.lineage.Load() != nil && a.node.log.Quorum() {
		if view, err := a.node.pairView(); err == nil && view.Overrules(rival) {
			return rival
		}
	}
	return a.node.file.Overruled
}

// Overruled implements transport.Arbiter.
func (a *arbiter) Overruled(by cluster.NodeID, theirs cluster.Incarnation) {
	n := a.node
	if n.lineage.Load() == nil || n.began.Removed[string(by)] || n.log.Removed(by) {
		return
	}
	if view, err := n.pairView(); err == nil && view.MayReturnTo(theirs) {
		select {
		case a.returns <- theirs:
		default: // the return is due already
		}
	}
}

// run ends with ctx, or with errOverruled once node.json says that the next start gives up the log.
func (a *arbiter) run(ctx context.Context) error {
	pulse.Idle(ctx)
	select {
	case <-ctx.Done():
		return nil
	case former := <-a.returns:
		a.node.log.Silence()
		return errors.Join(errOverruled, a.node.record.Yield(former))
	}
}
