package leader

import (
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// successorTimeout is how long a voter's seat is kept for the node that has taken its place.
const successorTimeout = 30 * time.Second

// AwaitsVote reports whether a member has just taken the place of a voter, and that vote is still free.
func AwaitsVote(members []cluster.Member, id cluster.NodeID, now time.Time) bool {
	m, _ := cluster.Find(members, id)
	awaits := m.SucceedsVoter && !m.Votes() && m.Role != cluster.Follower && m.Wish != cluster.NonVoter
	return awaits && now.Sub(time.Unix(0, m.Joined)).Abs() < successorTimeout && len(lists.Filter(members, cluster.Member.Votes))%2 == 0
}

// succeed gives a free vote to the successor of the voter that had it. kept is set while a successor
// may still become ready, so that no other member takes the vote.
func (e electorate) succeed() (s Step, ok, kept bool) {
	if e.count.all >= e.policy.voters() {
		return Step{}, false, false
	}
	if m, ok := lists.Find(e.spare, func(m Standing) bool { return m.AwaitsVote }); ok {
		return Step{m.ID, cluster.Voter, "it has taken the place of a voter"}, true, true
	}
	return Step{}, false, len(pick(e.members, func(m Standing) bool { return m.AwaitsVote })) > 0
}
