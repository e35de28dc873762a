package leader

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

const (
	// handOverTimeout bounds how long a node delays its stop to hand its vote over.
	handOverTimeout = 8 * time.Second
	// announceTimeout bounds how long a stopping node waits for a member that does not answer.
	announceTimeout = 300 * time.Millisecond
	// handOverInterval is how often a stopping node asks whether it is still needed.
	handOverInterval = 50 * time.Millisecond
)

// HandOver tells the members that this node stops. If that moves votes, it waits until the leader has
// moved them and the remaining voters have the content. It returns at once if no member can take the
// vote or if there is no quorum, and after eight seconds at the latest.
func (s *VoterControl) HandOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	voted, revision := s.votes(), s.Group.Revision()
	if voted && keepsVote(s.ownView(), s.Self) {
		return
	}
	s.Peers.AnnounceStop()
	for {
		s.Peers.RefreshWithin(ctx, announceTimeout)
		view := s.ownView()
		switch {
		case !voted, s.votes() && !neededForSteps(view, s.Self, s.Policy()):
			return
		case !s.votes() && s.votersHold(view, revision):
			s.Logger.Info("handed the vote over")
			return
		}
		if await.For(ctx, handOverInterval) != nil {
			s.Logger.Warn("the handover of the vote is not finished; the leader finishes it if it has a quorum")
			return
		}
	}
}

func (s *VoterControl) votes() bool {
	return slices.ContainsFunc(s.Group.Members(), func(m cluster.Member) bool { return m.ID == s.Self && m.Role == cluster.Voter })
}

// ownView returns the standings as a stopping node sees them, which need not be the leader. It takes
// no member for dead, because only the leader's clock decides that.
func (s *VoterControl) ownView() []Standing {
	view, revision := s.standings(time.Time{}), s.Group.Revision()
	for i := range view {
		m := &view[i]
		h, _ := s.Peers.Last(m.ID)
		m.Dead, m.lacksContent = 0, false // content may arrive while this node waits
		if m.ID == s.Self {
			m.Stopping = true
			continue
		}
		m.Alive = m.Alive && (!m.Stopping || h.Err == nil)
		m.Ready = m.Alive && complete(h.State, s.Lacks(), 0, revision)
	}
	return view
}

// votersHold reports whether the living voters have the content up to a revision, so far as this node
// could give it to them.
func (s *VoterControl) votersHold(view []Standing, revision manifest.Revision) bool {
	v, holders := count(view), lists.Count(view, func(m Standing) bool {
		h, _ := s.Peers.Last(m.ID)
		return m.Role == cluster.Voter && m.Alive && complete(h.State, s.Lacks(), revision, revision)
	})
	return holders >= min(v.alive, machine.Majority(v.all))
}

// keepsVote reports whether a stopping voter should not announce its stop. With an even number of voters,
// the leader would take its vote as if a replacement had been promoted, and a restart would cost it the vote.
// In a pair that is wanted, because the other member then commits alone.
func keepsVote(members []Standing, self cluster.NodeID) bool {
	return count(members).all%2 == 0 && !staysPaired(members, self) && !slices.ContainsFunc(members, func(m Standing) bool {
		return m.ID != self && (m.Role == cluster.Voter && !m.stays() || mayGetVote(m))
	})
}

// mayGetVote reports whether the cluster may promote a member as soon as it is ready.
func mayGetVote(m Standing) bool {
	return m.Role != cluster.Voter && m.Wish == "" && m.stays() && (m.Role != cluster.Follower || m.Standby)
}

// neededForSteps reports whether a stopping voter should wait for the leader's next step. If the quorum
// would end with its stop, it also waits for a member that is not ready to vote yet.
func neededForSteps(members []Standing, self cluster.NodeID, p Policy) bool {
	if _, due := NextStep(members, p); due {
		return true
	}
	i := slices.IndexFunc(members, func(m Standing) bool { return m.ID == self })
	if i < 0 || members[i].Wish == cluster.Voter || p.Reap == 0 {
		return false
	}
	v := count(members)
	return v.safe() && v.alive == machine.Majority(v.all) && slices.ContainsFunc(members, mayGetVote)
}
