package linkstate

import (
	"maps"
	"slices"

	"github.com/gatesync/gatesync/cluster"
)

// BetterLeader returns a voter that reaches a majority over fast links, if the leader does not. Otherwise it returns "".
// slow has an entry for each living voter, with the members to which that voter reports a slow link.
func BetterLeader(leader cluster.NodeID, voters int, slow map[cluster.NodeID][]cluster.NodeID) cluster.NodeID {
	hasFastMajority := func(id cluster.NodeID) bool {
		fast := 0
		for other := range slow {
			if !slices.Contains(slow[id], other) && !slices.Contains(slow[other], id) {
				fast++
			}
		}
		return fast > voters/2
	}
	if hasFastMajority(leader) {
		return ""
	}

	for _, id := range slices.Sorted(maps.Keys(slow)) {
		measures := slices.Contains(slow[id], leader) // an older version reports no slow link at all
		if measures && hasFastMajority(id) {
			return id
		}
	}
	return ""
}
