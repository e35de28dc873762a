package node

import (
	"github.com/gatesync/gatesync/internal/members/observer"
)

// wireObservers makes both ends of the stream that feeds observers. Every node has both,
// because its role can change at any time.
func (n *membership) wireObservers() {
	n.following = &observer.Receiver{
		Links: n.server.Links(),
		Self:  n.file.Node, Log: n.log, Observes: n.ownRole.Observes, Candidates: n.members.Others, Learn: n.book.Learn,
		SaveRole: n.ownRole.Save, NotAnObserver: n.ownRole.Denied, Dial: n.server, Logger: n.logger,
		Diverged: func() { _ = n.log.Abandon("its log is not a part of its parent's", 0) }, // Divergence.Run retries a failure
	}
	n.topology = &observer.Topology{Self: n.file.Node, Role: &n.ownRole, Receiver: n.following, Log: n.log, Members: n.members}
	n.forward.SetParent(n.topology.Parent)
	n.feeding = &observer.Feeder{
		Self: n.file.Node, Log: n.log, Path: n.topology.Path, LogUnread: n.members.Uncertain, Address: n.book.Address, Logger: n.logger,
		Barrier: n.log.Barrier, Watch: n.clusterLog().Watch,
	}
}
