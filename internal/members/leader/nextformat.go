package leader

import (
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// NextFormat returns the format to which the log can be raised now, which may be
// the active one, and the members that do not understand the newest format. All
// members count, also those that are down, because they must understand the log
// when they return.
func NextFormat(active, newest uint32, members []cluster.Member) (to uint32, waits []cluster.Member) {
	to = newest
	for _, m := range members {
		if known := max(m.Format, machine.Format); known < newest {
			waits = append(waits, m)
			to = min(to, known)
		}
	}
	if len(members) == 0 {
		to = active
	}
	return max(to, active), waits
}
