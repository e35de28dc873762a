package leader

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/cluster"
)

// inZone counts the members that would fail together with m, including m if it is among them. A member
// without a zone fails alone.
func inZone(members []Standing, m Standing) (n int) {
	for _, o := range members {
		if o.ID == m.ID || m.Zone != "" && o.Zone == m.Zone {
			n++
		}
	}
	return n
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
