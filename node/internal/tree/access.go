package tree

import (
	"sync/atomic"

	"github.com/gatesync/gatesync/internal/edits/rules"
	"github.com/gatesync/gatesync/internal/edits/treelink"
	"github.com/gatesync/gatesync/internal/host/access"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// accessPolicy returns a function that reads a tree's policy from the log itself, so the policy is never older than
// a revision. Any goroutine may call it.
func (n *Node) accessPolicy(tree string) func() access.Policy {
	type parsed struct {
		from   *pb.ClusterRules
		policy access.Policy
	}
	var last atomic.Pointer[parsed]
	return func() access.Policy {
		all, known := n.Log.Rules(), last.Load()
		if known == nil || known.from != all {
			known = &parsed{all, rules.AccessPolicy(rules.Of(all, tree))}
			last.Store(known)
		}
		policy := known.policy
		policy.Supported, policy.Masks = true, true
		return policy
	}
}

// linkedTrees returns the trees into which the replicated links of a tree can lead.
func (n *Node) linkedTrees(tree string) treelink.Dirs {
	return treelink.Connected(n.Trees.Wanted(), tree)
}
