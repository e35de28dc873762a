package observer

import (
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// Topology describes how this node and the others get the log. Package peers uses it to
// choose the members that it sends hellos to.
type Topology struct {
	Self     cluster.NodeID
	Role     *Role
	Receiver *Receiver
	Log      interface{ Follows(cluster.NodeID) bool }
	Members  interface {
		Is(cluster.NodeID) bool
		Uncertain() bool
		Others() []cluster.Member
	}
}

// Observes reports whether this node is an observer.
func (t *Topology) Observes() bool { return t.Role.Observes() }

// IsObserver reports whether a member is an observer.
func (t *Topology) IsObserver(id cluster.NodeID) bool { return t.Log.Follows(id) }

// IsMember reports whether a node is a member, or may be one.
func (t *Topology) IsMember(id cluster.NodeID) bool { return t.Members.Uncertain() || t.Members.Is(id) }

// Parent returns the node that feeds this observer. It returns false on a member of Raft.
func (t *Topology) Parent() (cluster.NodeID, bool) {
	if !t.Observes() {
		return "", false
	}
	id, _, ok := t.Receiver.Upstream()
	return id, ok
}

// Disowned reports whether the parents of this observer say that it was removed.
func (t *Topology) Disowned() bool { return t.Observes() && t.Receiver.Disowned() }

// Path returns the nodes from a member of Raft down to this node. It returns false if no
// node feeds this observer.
func (t *Topology) Path() ([]string, bool) {
	self := string(t.Self)
	if !t.Observes() {
		return []string{self}, true
	}
	_, path, ok := t.Receiver.Upstream()
	return append(path, self), ok
}

// Partners returns the members that this node says hello to. Members of Raft say hello to
// each other, and an observer to its parent.
func (t *Topology) Partners() []cluster.Member {
	observes := t.Observes()
	parent, _, _ := t.Receiver.Upstream()
	return lists.Filter(t.Members.Others(), func(m cluster.Member) bool {
		return observes && m.ID == parent || !observes && m.Role != cluster.Follower
	})
}
