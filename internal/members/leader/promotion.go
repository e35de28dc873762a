package leader

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/raftstore/machine"
)

const (
	// DefaultVoters is the number of voters that a cluster gets if the settings
	// name none.
	DefaultVoters = 5
	// MaxVoters is the largest number of voters, including those that an operator
	// chose.
	MaxVoters = 7
)

// Standing is the leader's view of one member.
type Standing struct {
	cluster.Member
	Alive bool          // the member answers
	Ready bool          // alive, with the whole log and all content, so that it may vote
	Dead  time.Duration // how long the member has not answered this leader; 0 while it is alive

	// Stopping is set from the moment at which the member announces a clean stop until it runs again.
	Stopping bool
	// Leaving is set if the member stops for good. It loses its vote even if no other member can take it.
	Leaving bool
	Last    bool   // the member wants to leave, and has to stay because all others leave, too
	Leads   bool   // the member is the leader
	Zone    string // the member's failure domain; "" if it has named none

	// AwaitsVote is set while a free vote is kept for the member, see the function of that name.
	AwaitsVote bool
	// Unreachable is set for an observer to which the leader could not connect a moment ago.
	Unreachable bool

	lacksContent bool // the member must not become the only voter yet, see contentMark
}

// stays reports whether a member answers and has not announced a stop.
func (m Standing) stays() bool { return m.Alive && !m.Stopping && !m.Leaving }

// Policy has the settings about voters.
type Policy struct {
	Wanted int           // number of voters; 0: DefaultVoters
	Reap   time.Duration // a voter that has not answered for this long loses its vote; 0: never
	Seats  int           // number of members that take part in Raft; 0: no limit
}

// voters returns the wanted number of voters, which is odd.
func (p Policy) voters() int {
	wanted := cmp.Or(p.Wanted, DefaultVoters)
	return wanted - 1 + wanted%2
}

// dead reports whether a member has been silent for too long.
func (p Policy) dead(m Standing) bool { return p.Reap > 0 && m.Dead >= p.Reap }

// gone reports whether the cluster should no longer count on a member.
func (p Policy) gone(m Standing) bool { return m.Leaving || p.Reap > 0 && m.Stopping || p.dead(m) }

// Step is one change of a member's role.
type Step struct {
	ID   cluster.NodeID
	Role cluster.Role // the new role
	Why  string
}

// NextStep returns the next change of a member's role in Raft, and false if none
// is due. The leader asks again after each step, so that it notices members that
// return or stop in between.
//
// No step leaves the living voters without a majority. Except for an operator's choice and
// a member that leaves, no step lowers the number of voters that may still fail. In this order:
//
//   - The choice of an operator comes first, and no step goes against it.
//   - A ready non-voter replaces a voter that is dead, stops or leaves. The new one is
//     promoted first. In the other order, one failure in between would cost the quorum.
//   - Without a replacement, dead voters are demoted in pairs, or a single one if the number
//     of voters is even, because only an odd number below makes the majority smaller. So of
//     three voters with one dead, all three stay.
//   - Votes move from the zone that has most to a zone that has at least two fewer.
//   - The number of voters grows, in pairs, up to the wanted one.
//   - Of two members one votes. The last vote moves only to a member that has all content.
//
// A demoted node stays a member and can be promoted again.
func NextStep(members []Standing, p Policy) (Step, bool) {
	v := count(members)
	if !v.safe() {
		return Step{}, false // nothing could be committed
	}
	if s, ok := wished(members, v); ok {
		return s, true
	}
	e := newElectorate(members, p)
	switch {
	case len(e.gone) > 0:
		return e.replace()
	case v.all%2 == 0:
		return e.makeOdd()
	}
	return e.improve()
}

// electorate sorts the members by what the cluster may do with them. In each list, members that
// joined earlier come first.
type electorate struct {
	policy  Policy
	members []Standing
	count   voterCount
	gone    []Standing // voters that should lose their vote
	kept    []Standing // all other voters
	spare   []Standing // non-voters that may get a vote now
}

func newElectorate(members []Standing, p Policy) electorate {
	e := electorate{policy: p, members: members, count: count(members)}
	for _, m := range pick(members, func(m Standing) bool { return m.Role == cluster.Voter || m.Role == cluster.NonVoter }) {
		switch {
		case m.Role == cluster.NonVoter:
			if m.Wish == "" && m.Ready && m.stays() && (e.count.all > 1 || !m.lacksContent) {
				e.spare = append(e.spare, m)
			}
		case m.Leaving || m.Wish != cluster.Voter && p.gone(m):
			e.gone = append(e.gone, m)
		default:
			e.kept = append(e.kept, m)
		}
	}
	return e
}

// replace takes the next step towards a cluster without the voters that are gone.
func (e electorate) replace() (Step, bool) {
	const why = "it does not answer, and the others tolerate more failures without it"
	all, wanted := e.count.all, e.policy.voters()
	even := all%2 == 0
	dead := pick(e.gone, e.policy.dead)
	switch silent := pick(e.gone, func(m Standing) bool { return !m.Alive }); {
	case even && len(silent) > 0:
		return Step{silent[0].ID, cluster.NonVoter, why}, true
	case len(dead) > 1 && (len(e.spare) == 0 || all > wanted):
		return Step{dead[0].ID, cluster.NonVoter, why}, true
	}
	if m, ok := e.dispensable(e.gone); ok && even {
		return Step{m.ID, cluster.NonVoter, "it stops"}, true
	}
	if len(e.spare) > 0 && len(e.kept) < wanted && all <= MaxVoters && (!even || all < wanted) {
		return Step{leastCrowded(e.spare, e.kept).ID, cluster.Voter, "it replaces a voter that stops or does not answer"}, true
	}
	if len(dead) == 1 && len(e.gone) == 1 && e.calm() && fewerSurviveEachZone(e.kept, all) {
		return Step{dead[0].ID, cluster.NonVoter, "it does not answer, and fewer voters survive the failure of a zone"}, true
	}
	return e.release()
}

// release takes the vote of a member that leaves and has no replacement. If the remaining voters
// would be no majority, it first takes the vote of a silent one.
func (e electorate) release() (Step, bool) {
	leaving := pick(e.gone, func(m Standing) bool { return m.Leaving })
	if m, ok := e.dispensable(leaving); ok {
		return Step{m.ID, cluster.NonVoter, "it leaves the cluster"}, true
	}
	silent := pick(e.members, func(m Standing) bool { return m.Role == cluster.Voter && m.Wish != cluster.Voter && !m.Alive })
	if len(leaving) > 0 && len(silent) > 0 && !e.count.without(leaving[0]).safe() {
		return Step{silent[0].ID, cluster.NonVoter, "it does not answer, and another voter leaves"}, true
	}
	return Step{}, false
}

// makeOdd adds or takes one vote of an even number. That completes a pair of promotions, or the move
// of a vote.
func (e electorate) makeOdd() (Step, bool) {
	if s, ok, kept := e.succeed(); kept {
		return s, ok
	}
	if s, ok := e.grow(1); ok {
		return s, true
	}
	m, ok := e.dispensable(mostCrowded(e.kept))
	chosen := slices.ContainsFunc(e.kept, func(m Standing) bool { return m.Wish == cluster.Voter })
	switch {
	case !ok || !e.calm():
	case staysPaired(e.members, m.ID) && !chosen:
		return Step{m.ID, cluster.NonVoter, "two voters would stop with the failure of either"}, true
	case inZone(e.kept, m) > 1 && inZone(e.kept, m) < len(e.kept):
		return Step{m.ID, cluster.NonVoter, "its zone has the most votes"}, true
	case e.count.all > e.policy.voters() && !chosen:
		return Step{m.ID, cluster.NonVoter, "there is one voter too many"}, true
	}
	return Step{}, false
}

// improve begins to move a vote to another zone, or to add two voters. makeOdd completes both.
func (e electorate) improve() (Step, bool) {
	zoned := pick(e.spare, func(m Standing) bool { return m.Zone != "" })
	if from := mostCrowded(e.kept); len(zoned) > 0 && len(from) > 0 && e.calm() && e.count.all <= MaxVoters {
		if to := leastCrowded(zoned, e.kept); inZone(e.kept, to)+1 < inZone(e.kept, from[0]) {
			return Step{to.ID, cluster.Voter, "its zone has the fewest votes"}, true
		}
	}
	return e.grow(2)
}

// grow returns the first of n promotions, if all of them are possible. Where the members are in three
// zones or more, it does not give one zone a majority of more than three voters.
func (e electorate) grow(n int) (Step, bool) {
	if len(e.spare) < n || e.count.all+n > e.policy.voters() {
		return Step{}, false
	}
	voters, spare := slices.Clone(e.kept), slices.Clone(e.spare)
	for range n {
		next := leastCrowded(spare, voters)
		voters, spare = append(voters, next), slices.DeleteFunc(spare, func(m Standing) bool { return m.ID == next.ID })
	}
	if len(voters) > 3 && largestZone(voters) >= machine.Majority(len(voters)) && zonesThatMayVote(e.members) >= 3 {
		return Step{}, false
	}
	return Step{voters[len(e.kept)].ID, cluster.Voter, "it has the log and the content"}, true
}

// calm reports whether all voters are ready and none stops. Only then does a healthy voter lose its vote.
func (e electorate) calm() bool {
	return !slices.ContainsFunc(e.kept, func(m Standing) bool { return !m.Ready || !m.stays() })
}

// dispensable returns a voter without which a majority of the others is alive and has all content. It
// prefers the newest member, and takes the leader last because that costs an election.
func (e electorate) dispensable(voters []Standing) (found Standing, ok bool) {
	for _, m := range voters {
		ready := len(pick(e.members, func(o Standing) bool { return o.Role == cluster.Voter && o.ID != m.ID && o.Ready }))
		if ready >= machine.Majority(e.count.all-1) && !strandsContent(e.members, m) && (!ok || !m.Leads) {
			found, ok = m, true
		}
	}
	return found, ok
}

// wished returns the change that an operator asked for, if it is possible now.
func wished(members []Standing, v voterCount) (Step, bool) {
	for _, m := range members {
		switch {
		case m.Wish == cluster.Voter && m.Role == cluster.NonVoter && m.Ready && m.stays() && v.all < MaxVoters:
			return Step{m.ID, cluster.Voter, "an operator promoted it"}, true
		case m.Wish == cluster.NonVoter && m.Role == cluster.Voter && v.without(m).safe() && !strandsContent(members, m):
			return Step{m.ID, cluster.NonVoter, "an operator demoted it"}, true
		}
	}
	return Step{}, false
}

// pick lists the members for which meant reports true. Members that joined
// earlier come first.
func pick(members []Standing, meant func(Standing) bool) []Standing {
	var out []Standing
	for i, m := range members {
		if meant(m) {
			out = append(slices.Grow(out, len(members)-i), m)
		}
	}
	slices.SortFunc(out, func(a, b Standing) int {
		return cmp.Or(cmp.Compare(a.Joined, b.Joined), cmp.Compare(a.ID, b.ID))
	})
	return out
}

// voterCount counts the voters of a cluster.
type voterCount struct{ all, alive int }

func count(members []Standing) (v voterCount) {
	for _, m := range members {
		if m.Role == cluster.Voter {
			v.all++
			if m.Alive {
				v.alive++
			}
		}
	}
	return v
}

func (v voterCount) without(m Standing) voterCount {
	v.all--
	if m.Alive {
		v.alive--
	}
	return v
}

// safe reports whether the living voters can commit.
func (v voterCount) safe() bool { return v.all > 0 && v.alive >= machine.Majority(v.all) }
