package leader

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/term"
)

// raftGroup is what VoterControl needs of the log. Only the leader may change Raft's
// membership.
type raftGroup interface {
	term.Log
	applierLog
	Members() []cluster.Member
	Revision() manifest.Revision
	Barrier(ctx context.Context) error
	Servers() ([]cluster.Member, error) // in Raft's own configuration
	AddNonVoter(ctx context.Context, id cluster.NodeID) error
	Promote(ctx context.Context, id cluster.NodeID) error
	Demote(ctx context.Context, id cluster.NodeID) error
	Remove(ctx context.Context, id cluster.NodeID) error
}

// VoterControl makes Raft's membership follow the members in the log. New members become
// non-voters, NextStep decides which of them vote, NextReseating which observers take part,
// and removed members leave Raft. Each step follows from the present state, so a change of
// leaders loses nothing.
//
// Fresh, HandOver and HoldsSeat may be called from any goroutine.
type VoterControl struct {
	Self   cluster.NodeID
	Group  raftGroup
	Peers  *peers.Heartbeats
	Lacks  func() uint64 // number of blobs that this node itself does not hold
	Policy func() Policy // as the settings say now
	Now    func() time.Time
	Logger *slog.Logger

	Departing func() bool // reports whether this node is leaving the cluster; may be nil
	Seeds     []string    // their order says which member stays when all leave

	mu    sync.Mutex
	since time.Time // when this node began to lead; zero while it does not lead
	// first has, for each living member, the newest revision at the time when this leader
	// first heard from it. A member that has all content up to there was complete once, and
	// lacks only newer content.
	first map[cluster.NodeID]manifest.Revision
	// unreached says when this leader last failed to connect to an observer.
	unreached map[cluster.NodeID]time.Time
	mark      contentMark
}

// maxCompleteLag is how many revisions a member may lack and still count as complete. Under load, the
// newest ones are always in transit.
const maxCompleteLag = 64

// undecidedPause is the pause after a step whose two decisions differ. Its own barrier would start the next one at once.
const undecidedPause = 20 * time.Millisecond

// Run works until ctx ends.
func (s *VoterControl) Run(ctx context.Context) error {
	step := whileLeading(0, s.step, s.Logger, slog.LevelDebug, "cannot change Raft's membership now")
	return term.EachAnd(ctx, s.Peers.Stops(), s.Self, s.Group, s.Now, func(ctx context.Context, since time.Time) {
		s.setTerm(since)
		step(ctx, since)
	})
}

// setTerm records when this node began to lead, and clears the state of an earlier term.
func (s *VoterControl) setTerm(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case since.IsZero():
		s.first = nil
	case !since.Equal(s.since):
		s.mark = contentMark{}
		s.first, s.unreached = map[cluster.NodeID]manifest.Revision{}, map[cluster.NodeID]time.Time{}
	}
	s.since = since
	maps.DeleteFunc(s.unreached, func(_ cluster.NodeID, at time.Time) bool { return s.Now().Sub(at) > reachInterval })
}

// step makes the next change, if one is due. It decides twice, with a barrier in between.
// A new leader has not applied the end of its log yet, and would remove the newest member
// as unknown. Before it takes a vote, it also asks all members again, because a member that
// died a moment ago still seems alive.
func (s *VoterControl) step(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, term.CommitWithin)
	defer cancel()
	due, err := s.due(s.standings(time.Time{}))
	if err != nil {
		return err
	}
	if due == nil {
		return s.reseat(ctx)
	}
	if err := s.Group.Barrier(ctx); err != nil {
		return err
	}
	now := s.standings(time.Time{})
	if due.to == demoted {
		now = s.Fresh(ctx)
	}
	again, err := s.due(now)
	if err != nil {
		return err
	}
	if again == nil || *again != *due {
		return await.For(ctx, undecidedPause)
	}
	switch due.to {
	case newNonVoter:
		err = s.Group.AddNonVoter(ctx, due.id)
	case noMember:
		err = s.Group.Remove(ctx, due.id)
	case promoted:
		err = s.Group.Promote(ctx, due.id)
	default:
		err = s.Group.Demote(ctx, due.id)
	}
	if err == nil {
		s.Logger.Info("Raft's membership has changed", "to", due.to, "id", due.id, "why", due.why)
	}
	return err
}

// change is one change of Raft's membership. Its first field appears in the logger's lines.
type change struct {
	to  string
	id  cluster.NodeID
	why string
}

const (
	newNonVoter = "a new non-voter"
	noMember    = "no member"
	promoted    = "a voter"
	demoted     = "a non-voter"
)

// due returns the next change, and nil if there is none.
func (s *VoterControl) due(standings []Standing) (*change, error) {
	servers, err := s.Group.Servers()
	if err != nil {
		return nil, err
	}
	isMember := func(id cluster.NodeID) bool {
		return slices.ContainsFunc(standings, func(m Standing) bool { return m.ID == id })
	}
	if !isMember(s.Self) {
		return nil, nil // this node has not read enough of the log to judge any member
	}
	for _, m := range standings {
		switch in := cluster.Contains(servers, m.ID); {
		case !in && m.Role != cluster.Follower:
			return &change{newNonVoter, m.ID, "it has joined"}, nil
		case in && m.Role == cluster.Follower && s.mayLeaveRaft(m):
			return &change{noMember, m.ID, "it is an observer now"}, nil
		}
	}
	for _, r := range servers {
		if !isMember(r.ID) {
			return &change{noMember, r.ID, "it was removed"}, nil
		}
	}
	next, ok := NextStep(standings, s.Policy())
	switch {
	case !ok:
		return nil, nil
	case next.Role == cluster.Voter:
		return &change{promoted, next.ID, next.Why}, nil
	}
	return &change{demoted, next.ID, next.Why}, nil
}

// Fresh asks all members and returns their standings. A member is alive if it answers now.
func (s *VoterControl) Fresh(ctx context.Context) []Standing {
	begun := s.Now()
	s.Peers.RefreshWithin(ctx, peers.HelloTimeout)
	return s.standings(begun)
}

// Standings returns the leader's view of all members, as of their latest hellos.
func (s *VoterControl) Standings() []Standing { return s.standings(time.Time{}) }

// standings returns the leader's view of all members. A member is alive if it answered
// recently, and not before the given time.
func (s *VoterControl) standings(after time.Time) []Standing {
	members := s.Group.Members()
	revision := s.Group.Revision()
	leader, _ := s.Group.Leader()
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]Standing, len(members))
	for i, m := range members {
		h, heard := s.Peers.Last(m.ID)
		alive := heard && (m.ID == s.Self || !h.At.Before(after))
		st := Standing{Member: m, Alive: alive, Stopping: h.State.GetStopping(), Leads: m.ID == leader, Zone: s.Peers.Zone(m.ID)}
		_, st.Unreachable = s.unreached[m.ID]
		st.AwaitsVote = m.SucceedsVoter && AwaitsVote(members, m.ID, s.Now())
		switch {
		case m.ID == s.Self:
			st.Ready, st.Stopping = true, s.Peers.Stopping()
			st.Leaving = s.Departing != nil && s.Departing()
		case alive:
			st.Leaving = h.State.GetDeparting()
			st.Ready = s.caughtUp(m.ID, h.State, revision)
		default:
			if !heard {
				delete(s.first, m.ID)
			}
			st.Dead = s.Now().Sub(lists.Latest(h.At, s.since, s.listed(m)))
		}
		out[i] = st
	}
	keepLast(out, s.Seeds)
	s.markLacking(out, revision)
	return out
}

// listed returns when a member joined. The clock of another node has set that, so a time in the future
// is ignored.
func (s *VoterControl) listed(m cluster.Member) time.Time {
	if at := time.Unix(0, m.Joined); at.Before(s.Now()) {
		return at
	}
	return time.Time{}
}

// caughtUp reports whether a living member has the log and the content. The caller holds
// the lock.
func (s *VoterControl) caughtUp(id cluster.NodeID, state *pb.NodeState, revision manifest.Revision) bool {
	if s.first == nil {
		return false // this node does not lead any more
	}
	first, seen := s.first[id]
	if !seen {
		first = revision
		s.first[id] = first
	}
	return complete(state, s.Lacks(), first, revision)
}

// mayLeaveRaft reports whether Raft can do without a member that is an observer now. A
// living one has to read of its new role first, because Raft then sends it nothing more.
func (s *VoterControl) mayLeaveRaft(m Standing) bool {
	h, alive := s.Peers.Last(m.ID)
	return !alive || h.State != nil && !h.State.GetRaft()
}

// complete reports whether a member says that it has the log and the content. Its trees do
// not matter, because a witness has none and can vote, too.
//
// After a majority was lost, content may exist nowhere any more. So a member that lacks no
// more than the leader counts as complete.
func complete(s *pb.NodeState, leaderLacks uint64, first, revision manifest.Revision) bool {
	reaches := func(have uint64) bool { return have >= uint64(first) && have+maxCompleteLag >= uint64(revision) }
	switch {
	case s == nil || !s.GetRaft() || s.GetVisit() || s.GetRevision()+maxCompleteLag < uint64(revision):
		return false
	case reaches(s.GetContent()):
		return true
	}
	return s.GetMissing() > 0 && s.GetMissing() <= leaderLacks && reaches(s.GetLooked())
}
