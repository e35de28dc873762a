package cluster

import (
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// NodeNonce is a nonce that a node has written beside the directory of its tree.
type NodeNonce struct {
	Node  NodeID
	Nonce string
}

// MountReport describes the directory of one of a node's trees. It holds the node's own nonce, and
// the nonces of other nodes that it can read there. From these reports the cluster learns which
// nodes share one directory.
type MountReport struct {
	Node    NodeID
	Nonce   string
	Sees    []NodeNonce // sorted by node
	Misses  []NodeNonce // nonces of nodes that see this node's nonce, but that it could not find; sorted by node
	Storage string      // the setting of the node
	Joiner  bool        // the directory has files that the cluster does not know and that are held
	Mount   string      // the id for a new mount, if this report leads to one
}

// SeesNonce reports whether the node can read this nonce.
func (s MountReport) SeesNonce(n NodeNonce) bool { return slices.Contains(s.Sees, n) }

// MissesNonce reports whether the node has looked for this nonce and has not found it.
func (s MountReport) MissesNonce(n NodeNonce) bool { return slices.Contains(s.Misses, n) }

// Mount is one directory that several nodes have mounted as the same tree.
type Mount struct {
	ID      string
	Members []NodeID // sorted
	Steward NodeID   // the member that materializes; "" until one is chosen
	Epoch   uint64   // of the steward: it grows with each change
}

// Shares is the replicated state of the directories of one tree.
type Shares struct {
	Sightings []MountReport // sorted by node
	Mounts    []Mount       // sorted by id
}

// Of returns the report of a node, or false if there is none.
func (s Shares) Of(id NodeID) (MountReport, bool) {
	return lists.Find(s.Sightings, func(g MountReport) bool { return g.Node == id })
}

// MountOf returns the mount of a node, or false if it is on none.
func (s Shares) MountOf(id NodeID) (Mount, bool) {
	return lists.Find(s.Mounts, func(m Mount) bool { return slices.Contains(m.Members, id) })
}

// SameDirectory reports whether a and b can each read the current nonce of the other. Then they have
// the same directory.
func SameDirectory(a, b MountReport) bool {
	return a.SeesNonce(NodeNonce{b.Node, b.Nonce}) && b.SeesNonce(NodeNonce{a.Node, a.Nonce})
}

// NewNonce makes a nonce, which no other node has.
func NewNonce() string { return random(16) }

// NewMountID makes a mount's id: "m-" and 16 hex digits.
func NewMountID() string { return "m-" + random(8) }
