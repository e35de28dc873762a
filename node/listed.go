package node

import (
	"slices"

	"github.com/gatesync/gatesync/node/datadir"
)

// listedSeeds returns the seeds that should all lead to this cluster. It leaves out those that the list
// of `up` no longer has, because another cluster may have these addresses by now.
func (n *storage) listedSeeds() []string {
	var list []string
	if datadir.ReadJSON(n.dir.ListPath(), &list) != nil {
		return n.cfg.Seeds
	}
	list = slices.DeleteFunc(list, func(a string) bool { return !slices.Contains(n.cfg.Seeds, a) })
	if len(list) == 0 {
		return n.cfg.Seeds
	}
	return list
}
