package node

import "github.com/gatesync/gatesync/checkout"

// rootAccess returns the access to the directory of each tree, in the form of the rule root_access.
func (n *servers) rootAccess() map[string]string {
	all := map[string]string{}
	for _, t := range n.trees.Wanted() {
		all[t.Name] = checkout.RootAccess(t.Path)
	}
	return all
}
