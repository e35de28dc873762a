package lineage

import (
	"testing"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/raftstore"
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

func TestAForkThatRaftCannotSee(t *testing.T) {
	three := []cluster.NodeID{"n-1", "n-2", "n-3"}
	for name, c := range map[string]struct {
		leaderOfLonger, leaderOfShorter cluster.NodeID
		isHidden                        bool
		want                            ranking
	}{
		"the logs agree":               {"", "n-1", false, agreed},
		"the other one has a majority": {"", "n-1", true, loses},
		"neither has a leader":         {"", "", true, wins},
		"both follow one leader":       {"n-1", "n-1", true, agreed},
	} {
		longer := side{summary{Incarnation: 1, Voters: three, Leader: c.leaderOfLonger, Last: raftstore.Mark{Index: 9}}, answer{}}
		shorter := side{summary{Incarnation: 1, Voters: three, Leader: c.leaderOfShorter, Last: raftstore.Mark{Index: 5}}, answer{}}
		longer.HidesFork = c.isHidden

		opposite := map[ranking]ranking{wins: loses, loses: wins}[c.want]
		if here, there := judge(&longer, &shorter), judge(&shorter, &longer); here != c.want || there != opposite {
			t.Errorf("%s: the longer log gets %d and the other %d, want %d and %d", name, here, there, c.want, opposite)
		}
	}
}
