package tree

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/rollout/release"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/transport/pair"
)

// startup tracks how far the log is confirmed for a tree. It outlasts the openings of the tree,
// which use it one after the other.
type startup struct {
	moved time.Time // relocate.Location.Since at the first opening
	phase loop.LogPhase
}

// awaitConfirmation keeps an opening from replacing files that may be newer than the log.
func (p *parts) awaitConfirmation(c *syncer.Config, released *release.Gate, moved time.Time) {
	if p.startup == nil {
		p.startup = &startup{moved: moved, phase: loop.LogPhase{Unread: true}}
	}
	if !moved.Equal(p.startup.moved) { // this run has filled the directory, and a failover waits for no leader
		c.Phase = func() loop.LogPhase { return loop.LogPhase{} }
		return
	}
	c.Phase = p.logPhase
	// While a leader sends the log, the tree skips the revisions in between.
	c.Outdated = func(rev manifest.Revision) bool {
		is := p.startup.phase
		return (is.Unread || rev < is.Revision && rev < released.Upcoming()) && p.node.Log.Quorum()
	}
}

// logPhase implements syncer.Config.Phase.
func (p *parts) logPhase() loop.LogPhase {
	is := &p.startup.phase
	if !p.node.Members.LogRead() {
		return *is
	}
	view, _ := p.node.Log.View(p.name)
	if is.Unread {
		*is = loop.LogPhase{Revision: view.Revision, Alone: true}
	}
	is.Alone = is.Alone && p.node.leadsUnheard()
	return loop.LogPhase{Revision: is.Revision, Alone: is.Alone, Newest: view.Manifest}
}

// leadsUnheard reports whether this node is the only voter of a pair, and no partner confirms its log.
// Such a voter elects itself with any log.
func (n *Node) leadsUnheard() bool {
	isAhead := func(t *pb.TreeState) bool { return manifest.Revision(t.GetApplied()) > n.Log.Revision() }
	partners := pair.Partners(n.Log.Members(), n.File.Node)
	return len(partners) > 0 && !slices.ContainsFunc(partners, func(m cluster.Member) bool {
		states, alive := n.Peer(m.ID)
		return m.Role == cluster.Voter || alive && n.Log.CaughtUp() && !slices.ContainsFunc(states, isAhead)
	})
}
