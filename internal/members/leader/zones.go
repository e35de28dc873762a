package leader

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// inZone counts the members that would fail together with m, including m if it is among them. A member
// without a zone fails alone.
func inZone(members []Standing, m Standing) int {
	return lists.Count(members, func(o Standing) bool { return o.ID == m.ID || m.Zone != "" && o.Zone == m.Zone })
}

// largestZone returns the largest number of members that would fail together.
func largestZone(members []Standing) (n int) {
	for _, m := range members {
		n = max(n, inZone(members, m))
	}
	return n
}

// leastCrowded returns the first candidate whose zone has the fewest of the members.
func leastCrowded(candidates, members []Standing) Standing {
	return slices.MinFunc(candidates, func(a, b Standing) int { return cmp.Compare(inZone(members, a), inZone(members, b)) })
}

// mostCrowded returns the members of the largest zones. It leaves out those whose role an operator chose.
func mostCrowded(members []Standing) (out []Standing) {
	most := 0
	for _, m := range members {
		switch n := inZone(members, m); {
		case m.Wish != "":
		case n > most:
			most, out = n, []Standing{m}
		case n == most:
			out = append(out, m)
		}
	}
	return out
}

// fewerSurviveEachZone reports whether the living ones of all voters lose the quorum with one zone, and
// would not if they were the only voters and the largest zone gave up one vote.
func fewerSurviveEachZone(living []Standing, all int) bool {
	from := mostCrowded(living)
	if len(from) == 0 || len(living)-largestZone(living) >= machine.Majority(all) {
		return false
	}
	rest := pick(living, func(m Standing) bool { return m.ID != from[0].ID })
	return largestZone(rest) < machine.Majority(len(rest))
}

// zonesThatMayVote counts the zones of the voters and of the members that may become voters. A zone
// whose members are silent counts too, because they may only be restarting.
func zonesThatMayVote(members []Standing) int {
	var distinct []Standing
	for _, m := range members {
		mayVote := m.Role == cluster.Voter || (m.Role == cluster.NonVoter || m.Standby) && m.Wish == "" && (m.Alive || m.Zone != "")
		if mayVote && inZone(distinct, m) == 0 {
			distinct = append(distinct, m)
		}
	}
	return len(distinct)
}
