package leader

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const (
	// reachTimeout bounds the attempt to reach an observer.
	reachTimeout = time.Second
	// reachInterval is how long the leader leaves an observer alone that it could not reach.
	reachInterval = 30 * time.Second
)

// reseat carries out the next Reseating.
func (s *VoterControl) reseat(ctx context.Context) error {
	next, ok := NextReseating(s.standings(time.Time{}), s.Policy())
	if !ok {
		return nil
	}
	if next.In != "" && !s.reaches(ctx, next.In) {
		return nil
	}
	if err := s.Group.Barrier(ctx); err != nil {
		return err
	}
	if again, _ := NextReseating(s.standings(time.Time{}), s.Policy()); again != next {
		return nil
	}
	if next.Out != "" {
		if err := s.setSeat(ctx, next.Out, cluster.Follower); err != nil {
			return err
		}
		s.Logger.Info("a non-voter is an observer now", "id", next.Out, "why", next.Why)
	}
	if next.In != "" {
		if err := s.setSeat(ctx, next.In, ""); err != nil {
			return err
		}
		s.Logger.Info("an observer takes part in Raft now", "id", next.In, "why", next.Why)
	}
	return nil
}

// reaches reports whether this node can connect to an observer, and remembers a failure.
func (s *VoterControl) reaches(ctx context.Context, id cluster.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	err := s.Peers.Reach(ctx, id)
	if err != nil {
		s.Logger.Debug("an observer stays one, because the leader cannot reach it", "id", id, "err", err)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.unreached[id] = s.Now()
	}
	return err == nil
}

func (s *VoterControl) setSeat(ctx context.Context, id cluster.NodeID, role cluster.Role) error {
	set := &pb.Command_SetRole{SetRole: &pb.SetRole{Id: string(id), Role: string(role), Automatic: true}}
	return commitAsLeader(ctx, s.Group, &pb.Command{Do: set})
}

// HoldsSeat reports whether a member of Raft counts towards members_max. One that has just joined
// counts although it has not answered yet. Any node may ask.
func (s *VoterControl) HoldsSeat(m cluster.Member) bool {
	since := s.Peers.SilentSince(m.ID)
	return since.IsZero() || !s.Policy().dead(Standing{Dead: s.Now().Sub(lists.Latest(since, s.listed(m)))})
}
