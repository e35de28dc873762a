package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/members/leader"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// changeFollower makes an observer of a member of Raft, or the reverse. It returns false if
// the change concerns no observer.
func (s *clusterService) changeFollower(ctx context.Context, id cluster.NodeID, role cluster.Role, force bool) (done bool, err error) {
	was := s.cfg.Peers.IsObserver(id)
	switch {
	case !was && role != cluster.Follower:
		return false, nil
	case was && role == cluster.Follower:
		if !slices.ContainsFunc(s.cfg.Log.Members(), func(m cluster.Member) bool { return m.ID == id && m.Standby }) {
			return true, nil
		}
	case role == cluster.Follower:
		if err := s.mayFollow(ctx, id, force); err != nil {
			return true, err
		}
	case !force:
		if err := s.mayDial(ctx, id); err != nil {
			return true, err
		}
	}
	return true, s.commit(ctx, &pb.Command{Do: &pb.Command_SetRole{SetRole: &pb.SetRole{Id: string(id), Role: string(role)}}})
}

// mayFollow checks whether a member may become an observer. If the member has a vote,
// mayFollow first takes it. For the leader itself, that hands the leadership over and returns a
// *cluster.NotLeaderError, so that the caller asks the next leader.
func (s *clusterService) mayFollow(ctx context.Context, id cluster.NodeID, force bool) error {
	var all []leader.Standing
	if err := s.soon(ctx, func(now []leader.Standing) error { all = now; return mayLeave(now, id, force) }); err != nil {
		return err
	}
	m, others, _ := standingOf(all, id) // mayLeave has found it
	switch {
	case len(others) == 0:
		return refused("it is the only voter")
	case m.Role == cluster.Voter:
		return retriable(s.cfg.Log.Demote(ctx, id))
	}
	return nil
}

// mayDial refuses to take a follower into Raft that the leader cannot reach.
func (s *clusterService) mayDial(ctx context.Context, id cluster.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := s.cfg.Peers.Reach(ctx, id); err != nil {
		return refused("the leader cannot reach %s, and members of Raft have to be reachable: "+
			"allow connections to it first (--force skips this check): %v", id, err)
	}
	return nil
}

// maxVia bounds how often a command is passed on.
const maxVia = 16

// passOn sends an observer's command on towards the leader, because the observer may be
// unable to reach the leader.
func (s *clusterService) passOn(ctx context.Context, caller cluster.NodeID, req *pb.ProposeRequest) (*pb.ProposeResponse, error) {
	author := cluster.NodeID(req.GetVia()[0])
	if !s.cfg.Peers.IsObserver(author) || len(req.GetVia()) > maxVia {
		return nil, denied("%s forwards a command of %q, which is not an observer", caller,
			cluster.Excerpt(string(author)))
	}
	if err := allowed(author, req.GetCommand()); err != nil {
		return nil, err
	}
	if s.isLeader() == nil {
		return s.apply(ctx, req.GetCommand())
	}
	leader, ok := s.cfg.Log.Leader()
	if !ok {
		return nil, &cluster.NotLeaderError{}
	}
	out, index, err := s.cfg.Forward.Pass(ctx, leader, req)
	if err != nil {
		return nil, fmt.Errorf("passed on: %w", err)
	}
	return &pb.ProposeResponse{Outcome: out, Index: index}, nil
}
