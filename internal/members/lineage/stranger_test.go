package lineage

import (
	"testing"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/raftstore/machine"
)

func TestAMajorityYieldsOnlyToAMember(t *testing.T) {
	three := []cluster.NodeID{"n-1", "n-2", "n-3"}
	for name, c := range map[string]struct {
		voters  []cluster.NodeID
		leader  cluster.NodeID
		lists   bool
		ignores bool
	}{
		"a stranger":                 {three, "n-1", false, true},
		"a member":                   {three, "n-1", true, false},
		"no majority":                {three, "", false, false},
		"an only voter may be older": {three[:1], "n-1", false, false},
	} {
		ours := side{summary{Format: machine.MemberKeysFormat, Voters: c.voters, Leader: c.leader}, answer{Lists: c.lists}}
		if got := ignoresStranger(&ours, &side{}); got != c.ignores {
			t.Errorf("%s: %v", name, got)
		}
	}
}
