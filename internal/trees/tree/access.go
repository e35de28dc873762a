package tree

import (
	"slices"
	"sync/atomic"

	"github.com/gatesync/gatesync/internal/host/access"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
	"github.com/gatesync/gatesync/syncer/treelink"
)

// accessPolicy returns a function that reads a tree's policy from the log itself, so the policy is never older than
// a revision. Any goroutine may call it.
func (n *Node) accessPolicy(tree string) func() access.Policy {
	type parsed struct {
		from   *pb.ClusterRules
		policy access.Policy
	}
	rootConfirmed := func() bool { return n.hasClosedRootElsewhere(tree) }
	var last atomic.Pointer[parsed]
	return func() access.Policy {
		all, known := n.Log.Rules(), last.Load()
		if known == nil || known.from != all {
			known = &parsed{all, rules.AccessPolicy(rules.Of(all, tree))}
			last.Store(known)
		}
		policy := known.policy
		policy.Supported, policy.Masks = true, true
		policy.RootConfirmed = rootConfirmed
		return policy
	}
}

// hasClosedRootElsewhere reports whether another running member has a directory as closed as the rule root_access.
func (n *Node) hasClosedRootElsewhere(tree string) bool {
	isClosed := func(t *pb.TreeState) bool { return t.GetName() == tree && t.GetRootClosed() }
	for _, m := range n.Log.Members() {
		if states, alive := n.Peer(m.ID); alive && slices.ContainsFunc(states, isClosed) {
			return true
		}
	}
	return false
}

// linkedTrees returns the trees into which the replicated links of a tree can lead.
func (n *Node) linkedTrees(tree string) treelink.Dirs {
	return treelink.Connected(n.Trees.Wanted(), tree)
}
