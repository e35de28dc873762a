package handover

import (
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/turn"
)

// This file decides which gateways can take the requests of another one. A site or a pool may have a balancer of its own.

// sharesClients reports whether the requests of this gateway would go to another one if it left.
// That holds within a zone. Across zones it needs a balancer that is known to check both.
func (m Member) sharesClients(other Member) bool {
	if m.Zone == "" || m.Zone == other.Zone {
		return true
	}

	namesNoCheckers := len(other.Checkers) == 0 && other.Standing != turn.NotAsked // its daemon is new, or of an older version
	checksOnlyThis := func(a Checker) bool { return !a.alsoChecks(other) }
	return namesNoCheckers || !slices.ContainsFunc(m.Checkers, checksOnlyThis)
}

// alsoChecks reports whether a balancer of one gateway has another one too.
func (a Checker) alsoChecks(other Member) bool {
	return slices.ContainsFunc(other.Checkers, func(o Checker) bool {
		if a.Basis == turn.Told {
			return o.Address == a.Address && turn.PoolOf(o.Name) == turn.PoolOf(a.Name)
		}
		return o.Address == a.Address && o.Name == a.Name
	})
}

// zoneMates returns the other gateways of a member's zone that the balancers use.
func (s Situation) zoneMates(m Member) []Member {
	return lists.Filter(s.Members, func(o Member) bool {
		return m.Zone != "" && o.Zone == m.Zone && o.ID != m.ID && o.isBalanced()
	})
}

// emptiesZone reports whether some gateways are all that a zone with several has.
func (s Situation) emptiesZone(ids []string) bool {
	return slices.ContainsFunc(s.Members, func(m Member) bool {
		mates := idsOf(s.zoneMates(m))
		return slices.Contains(ids, m.ID) && len(mates) > 0 && len(lists.Without(mates, ids)) == 0
	})
}

// isAloneInZone reports whether a member has a zone, and is the only gateway of it that the balancers use.
func (s Situation) isAloneInZone(m Member) bool { return m.Zone != "" && len(s.zoneMates(m)) == 0 }

func (m Member) describeZone() string {
	return m.Name + " is the only gateway of zone " + m.Zone + " in the balancer"
}
