package node

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/halt"
	"github.com/gatesync/gatesync/node/internal/lineage"
	"github.com/gatesync/gatesync/transport"
)

// openLineage gives the port its guard.
func (n *storage) openLineage(instance transport.Instance) {
	n.lineage.Store(&lineage.Guard{
		Self: n.file.Node, Address: n.file.Address, Instance: instance, Log: n.log, Instances: n.instances, Book: n.book,
		Observes: n.ownRole.Observes, Visit: n.opts.Visit,
		Member: func(id cluster.NodeID) bool { // the cluster's own CA signs only for members
			return (n.members.Is(id) || !n.cfg.TLS.Own()) && !n.began.Removed[string(id)] && !n.log.Removed(id)
		},
	})
}

// lateLineage gives the port a guard that exists only once the log is open. It refuses all connections until then.
type lateLineage struct{ atomic.Pointer[lineage.Guard] }

func (l *lateLineage) Tell(peer cluster.NodeID) string {
	if g := l.Load(); g != nil {
		return g.Tell(peer)
	}
	return ""
}

func (l *lateLineage) Hear(peer cluster.NodeID, note string, refused bool) error {
	if g := l.Load(); g != nil {
		return g.Hear(peer, note, refused)
	}
	return errors.New("this node is still starting")
}

func (l *lateLineage) awaits(peer cluster.NodeID) bool {
	g := l.Load()
	return g != nil && g.AwaitsRecoveryBy(peer)
}

// mayConnect reports whether a node is a member by this node's log, or by the entries that the log has lost.
func (n *storage) mayConnect(id cluster.NodeID) bool { return n.members.Is(id) || n.lineage.awaits(id) }

// refused passes a member's refusal on. A node that awaits a recovery needs no further proof of it. An own
// PKI could sign none, and the restored log may not know the member.
func (n *storage) refused(err error) {
	var other *transport.IncarnationError
	switch {
	case !errors.As(err, &other):
		n.life.Refused(err)
	case other.Theirs == n.file.Overruled:
	case other.Newer() && n.lineage.awaits(other.Node):
		n.lineage.Load().Recovered(other)
	default:
		n.arbiter.met(other.Theirs)
		n.life.Refused(err)
	}
}

// guardLineage stops the node when its log, or that of the only voter, went back.
func (n *membership) guardLineage(ctx context.Context) error {
	err := n.lineage.Load().Run(ctx, n.peers)
	if restored := (*lineage.VoterRestoredError)(nil); errors.As(err, &restored) {
		view, err := n.pairView()
		if err != nil {
			return err
		}
		return &recoveryError{why: restored.Error(), takeover: view.Takeover()}
	}
	var newer *transport.IncarnationError
	if !errors.As(err, &newer) {
		return err
	}
	if err := n.record.Yield(newer.Theirs); err != nil {
		return err
	}
	return &halt.YieldError{To: newer.Theirs, Addr: newer.Addr}
}

// prepareRestored prepares the next run of a node that has stopped because its log went back.
func prepareRestored(cfg config.Config, o Options, stopped error) {
	var restored *lineage.RestoredError
	if !errors.As(stopped, &restored) || errors.As(stopped, new(*halt.YieldError)) { // then the log is given up anyway
		return
	}
	if err := restored.Prepare(datadir.Dir(cfg.DataDir)); err != nil {
		loggerOf(o).Warn("cannot continue with the intact history yet", "err", err)
	}
}
