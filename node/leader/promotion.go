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
}

// Policy has the settings about voters.
type Policy struct {
	Wanted int           // number of voters; 0: DefaultVoters
	Reap   time.Duration // a voter that has not answered for this long loses its vote; 0: never
}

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
// By itself, the cluster never lowers the number of voters that may still fail.
// It proposes no change after which the living voters would be no majority, or
// that the present voters could not commit:
//
//   - The choice of an operator comes first, and no step goes against it.
//   - A ready non-voter replaces a dead voter: first the new one is promoted, then
//     the dead one is demoted. In the other order, one failure in between would
//     cost the quorum even if the dead voter returned.
//   - Without a replacement, dead voters are demoted in pairs, or a single one if
//     the number of voters is even, because only an odd number below makes the
//     majority smaller. So of three voters with one dead, all three stay. Two
//     voters would tolerate no more failures, and could not use the dead one when
//     it returns.
//   - Otherwise the number of voters grows, in pairs, up to the wanted one.
//
// A demoted node stays a member and can be promoted again.
func NextStep(members []Standing, p Policy) (Step, bool) {
	v := count(members)
	if v.alive < machine.Majority(v.all) {
		return Step{}, false // nothing could be committed
	}
	if s, ok := wished(members, v); ok {
		return s, true
	}
	wanted := cmp.Or(p.Wanted, DefaultVoters)
	wanted -= 1 - wanted%2
	dead := pick(members, func(m Standing) bool {
		return m.Role == cluster.Voter && m.Wish != cluster.Voter && p.Reap > 0 && m.Dead >= p.Reap
	})
	spare := pick(members, func(m Standing) bool {
		return m.Role == cluster.NonVoter && m.Wish == "" && m.Ready
	})
	odd := v.all%2 == 1
	switch {
	case len(dead) > 0 && (!odd || len(dead) > 1 && (len(spare) == 0 || v.all > wanted)):
		return Step{dead[0].ID, cluster.NonVoter, "it does not answer, and the others tolerate more failures without it"}, true
	case len(dead) > 0 && len(spare) > 0 && v.all <= wanted:
		return Step{spare[0].ID, cluster.Voter, "it replaces a voter that does not answer"}, true
	case len(dead) == 0 && v.all+1+v.all%2 <= wanted && len(spare) >= 1+v.all%2:
		return Step{spare[0].ID, cluster.Voter, "it has the log and the content"}, true
	}
	return Step{}, false
}

// wished returns the change that an operator asked for, if it is possible now.
func wished(members []Standing, v voterCount) (Step, bool) {
	for _, m := range members {
		switch {
		case m.Wish == cluster.Voter && m.Role == cluster.NonVoter && m.Ready && v.all < MaxVoters:
			return Step{m.ID, cluster.Voter, "an operator promoted it"}, true
		case m.Wish == cluster.NonVoter && m.Role == cluster.Voter && v.without(m).safe():
			return Step{m.ID, cluster.NonVoter, "an operator demoted it"}, true
		}
	}
	return Step{}, false
}

// pick lists the members for which meant reports true. Members that joined
// earlier come first.
func pick(members []Standing, meant func(Standing) bool) []Standing {
	out := slices.DeleteFunc(slices.Clone(members), func(m Standing) bool { return !meant(m) })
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
