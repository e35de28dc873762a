package leader

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/transport/pair"
)

// staysPaired reports whether a voter is still in a pair when all members vote that are about to.
func staysPaired(members []Standing, voter cluster.NodeID) bool {
	var soon []cluster.Member
	for _, m := range members {
		if mayGetVote(m) && !m.Unreachable {
			m.Role = cluster.Voter
		}
		soon = append(soon, m.Member)
	}
	return len(pair.Partners(soon, voter)) > 0
}

// strandsContent reports whether taking a member's vote would leave one voter, which lacks content.
func strandsContent(members []Standing, m Standing) bool {
	return count(members).all == 2 &&
		slices.ContainsFunc(members, func(o Standing) bool { return o.Role == cluster.Voter && o.ID != m.ID && o.lacksContent })
}

// contentMark is the revision up to which a member needs all content before the last vote moves to it.
// It is set when a voter announces its stop and when the number of voters changes. Later revisions do not
// raise it, or the vote could not move under constant writes. With two voters, both have their content anyway.
type contentMark struct {
	voters, staying int
	revision        manifest.Revision
}

// next returns the mark for the present members and revision.
func (c contentMark) next(members []Standing, revision manifest.Revision) contentMark {
	staying := pick(members, func(m Standing) bool { return m.Role == cluster.Voter && !m.Stopping && !m.Leaving })
	if voters := count(members).all; voters != c.voters || len(staying) != c.staying {
		return contentMark{voters, len(staying), revision}
	}
	return c
}

// markLacking finds the members that must not get the last vote yet. The caller holds the lock.
func (s *VoterControl) markLacking(members []Standing, revision manifest.Revision) {
	if s.mark = s.mark.next(members, revision); s.mark.voters > 2 {
		return
	}
	otherHasMore := false
	for i, m := range members {
		h, _ := s.Peers.Last(m.ID)
		if m.ID != s.Self && m.Alive {
			members[i].lacksContent = !complete(h.State, s.Lacks(), s.mark.revision, revision)
			if m.Role == cluster.Voter && members[i].lacksContent {
				members[i].Ready = false // so that `demote` and `remove` wait, too
			}
			otherHasMore = otherHasMore || m.Role == cluster.Voter && h.State.GetMissing() < s.Lacks()
		}
	}
	if i := slices.IndexFunc(members, func(m Standing) bool { return m.ID == s.Self }); i >= 0 {
		members[i].lacksContent = otherHasMore
	}
}
