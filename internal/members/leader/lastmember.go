package leader

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// FirstMember returns the member that should remain when all of them leave: the first one in the
// list of seeds, or else the oldest. A fleet that starts again begins with its first machines, and
// these need a quorum. members must not be empty.
func FirstMember(members []cluster.Member, seeds []string) cluster.Member {
	rank := func(m cluster.Member) int {
		if i := slices.IndexFunc(seeds, func(seed string) bool { return isSeed(m, seed) }); i >= 0 {
			return i
		}
		return len(seeds)
	}
	return slices.MinFunc(members, func(a, b cluster.Member) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Joined, b.Joined), cmp.Compare(a.ID, b.ID))
	})
}

// isSeed reports whether a seed is the member's address, or a host name that begins with its name.
func isSeed(m cluster.Member, seed string) bool {
	if host, _, err := net.SplitHostPort(m.Address); strings.EqualFold(seed, m.Address) || err == nil && strings.EqualFold(seed, host) {
		return true
	}
	seed, name := strings.ToLower(seed)+":", strings.ToLower(m.Name)
	return strings.HasPrefix(seed, name+".") || strings.HasPrefix(seed, name+":")
}

// keepLast makes one member stay if all members that could vote are leaving. NextStep then moves
// the last vote to it.
func keepLast(members []Standing, seeds []string) {
	var leaving []cluster.Member
	for _, m := range members {
		switch mayVote := m.Role == cluster.Voter || m.Wish != cluster.NonVoter && (m.Role != cluster.Follower || m.Standby); {
		case !m.Alive || !mayVote:
		case m.Leaving:
			leaving = append(leaving, m.Member)
		case !m.Stopping:
			return
		}
	}
	if len(leaving) == 0 {
		return
	}
	first := FirstMember(leaving, seeds)
	last := &members[slices.IndexFunc(members, func(m Standing) bool { return m.ID == first.ID })]
	last.Leaving, last.Last = false, true
}

// DepartureObstacle says why a member that wants to leave cannot be forgotten: what it waits for, or
// why it has to stay. Both are "" if it has no vote and may go.
func DepartureObstacle(members []Standing, m Standing) (waits, stays string) {
	leaving := lists.Filter(members, func(o Standing) bool { return o.Leaving && o.Alive && o.ID != m.ID })
	others := lists.Map(leaving, func(o Standing) string { return o.Name })
	switch {
	case m.Last && len(others) > 0:
		return "it is the last voter, and waits for " + strings.Join(others, ", ") + " to leave", ""
	case m.Last && m.Role == cluster.Voter:
		return "", "it is the last voter, and no other running member could take its vote"
	case !m.Leaving:
		return "the leader does not know yet that it can leave", ""
	case m.Role == cluster.Voter:
		return "the other voters would be no majority with all content (see `gatesync members`)", ""
	}
	return "", ""
}
