package leader

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// fakeRaftGroup is the log as VoterControl sees it.
type fakeRaftGroup struct {
	raftGroup
	leader   cluster.NodeID
	revision manifest.Revision
	members  []cluster.Member
	servers  []cluster.Member
	unread   []cluster.Member // members that the machine knows only after a barrier
	did      []string
}

func (s *fakeRaftGroup) Servers() ([]cluster.Member, error) { return s.servers, nil }

func (s *fakeRaftGroup) Barrier(context.Context) error {
	s.members, s.unread = append(s.members, s.unread...), nil
	return nil
}

func (s *fakeRaftGroup) Remove(_ context.Context, id cluster.NodeID) error {
	s.did = append(s.did, "remove "+string(id))
	return nil
}

func (s *fakeRaftGroup) AddNonVoter(_ context.Context, id cluster.NodeID) error {
	s.did = append(s.did, "add "+string(id))
	return nil
}

// A new leader has not applied the end of its log yet. The newest member is then in Raft's
// configuration, but not among the members. It must not be taken for a removed one.
func TestPromise_Available_NewLeaderRemovesNobodyItHasNotReadOf(t *testing.T) {
	a, b := cluster.Member{ID: "a", Role: cluster.Voter}, cluster.Member{ID: "b", Role: cluster.Voter}
	group := &fakeRaftGroup{leader: "a", members: []cluster.Member{a}, unread: []cluster.Member{b}, servers: []cluster.Member{a, b}}
	p := peers.New(peers.Config{Self: "a", Started: time.Now()})
	s := &VoterControl{Self: "a", Group: group, Peers: p, Now: time.Now, Policy: func() Policy { return Policy{} }, Logger: slog.New(slog.DiscardHandler)}
	s.setTerm(time.Now())
	for range 2 {
		if err := s.step(t.Context()); err != nil || len(group.did) > 0 {
			t.Fatalf("%v %v", group.did, err)
		}
	}
	group.servers = append(group.servers, cluster.Member{ID: "c", Role: cluster.Voter})
	if err := s.step(t.Context()); err != nil || strings.Join(group.did, ", ") != "remove c" {
		t.Fatalf("%v %v, want c removed", group.did, err)
	}
	group.servers = []cluster.Member{a}
	if err := s.step(t.Context()); err != nil || strings.Join(group.did, ", ") != "remove c, add b" {
		t.Fatalf("%v %v, want b added", group.did, err)
	}
}

func (s *fakeRaftGroup) Leader() (cluster.NodeID, bool) { return s.leader, s.leader != "" }
func (s *fakeRaftGroup) Revision() manifest.Revision    { return s.revision }
func (s *fakeRaftGroup) Members() []cluster.Member      { return s.members }

// A leader judges others by what it has seen since it leads. Earlier silence does not count. A
// member that was never complete is not ready when it is only nearly complete.
func TestStandings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		group := &fakeRaftGroup{leader: "a", revision: 40, members: []cluster.Member{{ID: "a"}, {ID: "b"}, {ID: "c"}}}
		p := peers.New(peers.Config{Self: "a", Started: time.Now()})
		lacks := uint64(0)
		s := &VoterControl{Self: "a", Group: group, Peers: p, Now: time.Now, Policy: func() Policy { return Policy{} }, Logger: slog.New(slog.DiscardHandler), Lacks: func() uint64 { return lacks }}
		says := func(content uint64) {
			_ = p.Hear("b", &pb.NodeState{Id: "b", Raft: true, Revision: uint64(group.revision), Content: content}, nil)
		}
		b := func() Standing { return s.standings(time.Time{})[1] }

		time.Sleep(time.Hour)
		s.setTerm(time.Now())
		time.Sleep(time.Minute)
		if got := s.standings(time.Time{})[2].Dead; got != time.Minute {
			t.Errorf("never heard of, and dead for %s, want since it leads", got)
		}
		says(1) // it was complete at revision 1, of 40, each of which may be large
		if b().Ready || !b().Alive || b().Dead != 0 {
			t.Errorf("%+v", b())
		}
		says(40)
		if !b().Ready {
			t.Errorf("%+v", b())
		}
		group.revision = 41 // under load
		says(40)
		if !b().Ready {
			t.Errorf("%+v", b())
		}
		group.revision = 140
		says(40)
		if b().Ready {
			t.Errorf("a hundred revisions behind: %+v", b())
		}
		s.setTerm(time.Time{})
		says(140)
		if b().Ready {
			t.Error("it leads no more, and knows of complete members")
		}
		s.setTerm(time.Now())
		says(135) // near 140, but a new leader does not know whether it was ever complete
		if b().Ready {
			t.Errorf("%+v", b())
		}
		says(140)
		if !b().Ready {
			t.Errorf("%+v", b())
		}
		if got := s.standings(time.Now().Add(time.Millisecond))[1]; got.Alive || got.Ready {
			t.Errorf("heard before that moment, and alive: %+v", got)
		}
		says(140)
		// A voter may lack content that no node has any more, not even the leader.
		lost := func(missing, looked uint64) bool {
			_ = p.Hear("b", &pb.NodeState{Id: "b", Raft: true, Revision: 140, Missing: missing, Looked: looked}, nil)
			return b().Ready
		}
		if lost(2, 140) {
			t.Error("it lacks what the leader has")
		}
		lacks = 2
		if !lost(2, 140) || lost(3, 140) || lost(2, 60) || lost(0, 140) {
			t.Error("of a member that lacks content only what the leader lacks too is forgiven")
		}
		says(140)
		time.Sleep(time.Hour)
		if got := b().Dead; got != time.Hour || b().Alive {
			t.Errorf("dead for %s", got)
		}
	})
}
