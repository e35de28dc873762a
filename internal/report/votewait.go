package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/members/leader"
)

const (
	// reapHorizon is how soon a silent voter must lose its vote, so that waiting for it is of use.
	reapHorizon = 45 * time.Second
	// maxJoinToStart is how long after its join the daemon of a new node starts at the latest.
	maxJoinToStart = time.Minute
)

// votesDue reports whether the leader will soon change the voters in a way that a starting node waits for.
// A new node waits for any change. Another node waits for its own vote, and for the second step of a move.
func votesDue(members []leader.Standing, p leader.Policy, self cluster.NodeID, started time.Time) bool {
	members = reseated(members, p)
	i := slices.IndexFunc(members, func(m leader.Standing) bool { return m.ID == self })
	if i < 0 || members[i].Role == cluster.Follower || members[i].Wish == cluster.NonVoter {
		return false
	}
	voters := len(lists.Filter(members, leader.Standing.Votes))
	step, due := leader.NextStep(members, p)
	return due && (step.ID == self || voters%2 == 0 || started.Sub(time.Unix(0, members[i].Joined)) < maxJoinToStart)
}

// reseated returns the members after observers have taken the free seats in Raft, such as those of dead members.
func reseated(members []leader.Standing, p leader.Policy) []leader.Standing {
	members = slices.Clone(members)
	for {
		move, due := leader.NextReseating(members, p)
		if !due || move.Out != "" {
			return members
		}
		in := &members[slices.IndexFunc(members, func(m leader.Standing) bool { return m.ID == move.In })]
		in.Role, in.Standby = cluster.NonVoter, false
	}
}

// expectsVotes applies votesDue to the members as the leader will see them if none starts or stops.
func (r *Report) expectsVotes() bool {
	if r.visits() {
		return false
	}
	if leader.AwaitsVote(r.Log.Members(), r.File.Node, time.Now()) {
		return true
	}
	leads, _ := r.Log.Leader()
	var members []leader.Standing
	for _, m := range r.Log.Members() {
		h, alive := r.Peers.Last(m.ID)
		if alive && m.Role == cluster.Voter && m.ID != r.File.Node && h.At.Before(r.Started) {
			return true // the state was relayed, and may be that of the machine which this one replaces
		}
		m.Role = cmp.Or(m.Role, cluster.NonVoter)
		s := leader.Standing{
			Member: m, Alive: alive, Ready: alive && !h.State.GetVisit(), Leads: m.ID == leads, Zone: r.Peers.Zone(m.ID),
			Stopping: h.State.GetStopping(), Leaving: alive && h.State.GetDeparting(),
		}
		if !alive {
			s.Dead = r.Silences.Silence(m) + reapHorizon
		}
		members = append(members, s)
	}
	settings := r.Settings()
	policy := leader.Policy{Wanted: settings.Voters, Reap: settings.ReapAfter.Std(), Seats: settings.MembersMax}
	return votesDue(members, policy, r.File.Node, r.Started)
}
