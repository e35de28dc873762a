package api

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/members/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/transport/pair"
)

const (
	// firstStartTimeout is how long a node that has just joined has for its first answer, before
	// another joiner may take its place.
	firstStartTimeout = 5 * time.Second
	// manualStartTimeout is the same for a joiner that has only the default name in common with it.
	// A script may join several machines with one host name before it starts them.
	manualStartTimeout = 10 * time.Minute
)

// predecessor returns the member whose place a joiner takes, or nil. It refuses a joiner with the
// name or the address of a member that answers.
func (s *joinServer) predecessor(ctx context.Context, req *pb.JoinRequest) (*cluster.Member, error) {
	if err := s.cfg.Log.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("this member cannot check the token now; try again in a moment: %w", cluster.ErrNoQuorum)
	}
	members := s.cfg.Log.Members()
	if cluster.Contains(members, cluster.NodeID(req.GetNodeId())) {
		return nil, nil // it asks again, because the answer was lost
	}
	// A caller without a valid token learns nothing about the members.
	if err := s.cfg.Log.CheckToken(req.GetTokenId(), transport.SecretDigest(req.GetSecret()), req.GetNodeId()); err != nil {
		return nil, denied("%s", tokenAdvice(err))
	}
	if cluster.Incarnation(req.GetFormer().GetIncarnation()) > s.cfg.Log.Incarnation() && req.GetFormer().GetUsable() {
		return nil, refused("the joining node belongs to a newer incarnation of the cluster than this member")
	}
	if s.undoesRemoval(ctx, req) {
		return nil, status.Error(pair.StaysRemoved,
			"an operator has removed it, so it does not return by itself: to come back, stop its daemon; then "+cluster.JoinAgain)
	}
	if s.cfg.Peers == nil {
		return nil, nil
	}
	rivals := rivalsOf(req, members, s.started)
	checks, ctx := errgroup.WithContext(ctx)
	for i, r := range rivals {
		checks.Go(func() (err error) {
			rivals[i].presence, err = s.presence(ctx, r.Member, r.minSilence(req))
			if err != nil {
				return status.Errorf(codes.Unavailable, "cannot find out whether the member %s answers; try again in a moment: %v",
					r.Name, err)
			}
			return nil
		})
	}
	if err := checks.Wait(); err != nil {
		return nil, err
	}
	return choosePredecessor(req, rivals)
}

// started reports whether a member's daemon has probably run since it joined.
func (s *joinServer) started(m cluster.Member) bool {
	h, alive := s.cfg.Peers.Last(m.ID)
	return alive || !h.At.IsZero() || s.cfg.Now().Sub(time.Unix(0, m.Joined)) > manualStartTimeout
}

// presence finds out whether a member answers this node or the leader. It is
// silent only if both say so.
func (s *joinServer) presence(ctx context.Context, m cluster.Member, minSilence time.Duration) (presence, error) {
	var here, there *pb.CheckSilentResponse
	var check errgroup.Group
	check.Go(func() error {
		leader, ok := s.cfg.Leader()
		if !ok {
			return cluster.ErrNoQuorum
		}
		conn, err := s.cfg.Dial.Dial(ctx, leader)
		if err != nil {
			return err
		}
		req := &pb.CheckSilentRequest{Id: string(m.ID), MinSilenceNs: int64(minSilence)}
		there, err = pb.NewClusterClient(conn).CheckSilent(ctx, req)
		return err
	})
	check.Go(func() (err error) {
		here, err = checkSilent(ctx, s.cfg.Peers, m, minSilence, s.cfg.Now)
		return err
	})
	switch err := check.Wait(); {
	case here.GetAnswers() || there.GetAnswers():
		return answering, nil
	case here.GetSilent() && there.GetSilent():
		return silent, nil
	default:
		return undecided, err
	}
}

// CheckSilent says whether a member answers the leader.
func (s *clusterService) CheckSilent(ctx context.Context, req *pb.CheckSilentRequest) (*pb.CheckSilentResponse, error) {
	if err := s.leads(ctx); err != nil {
		return nil, err
	}
	m, ok := cluster.Find(s.cfg.Log.Members(), cluster.NodeID(req.GetId()))
	if !ok {
		return nil, notFound("%s is not a member", cluster.Excerpt(req.GetId()))
	}
	res, err := checkSilent(ctx, s.cfg.Peers, m, time.Duration(req.GetMinSilenceNs()), s.cfg.Now)
	if err != nil {
		return nil, err
	}
	return res, s.isLeader() // a leader that was cut off meanwhile hears no member
}

// checkSilent calls a member from this node.
func checkSilent(
	ctx context.Context, p *peers.Heartbeats, m cluster.Member, minSilence time.Duration, now func() time.Time,
) (*pb.CheckSilentResponse, error) {
	var starting time.Duration
	if h, _ := p.Last(m.ID); h.At.IsZero() {
		starting = firstStartTimeout - max(0, now().Sub(time.Unix(0, m.Joined)))
	}
	answers, err := p.Probe(ctx, m.ID, starting)
	if err != nil {
		return nil, err
	}
	since := p.SilentSince(m.ID)
	if answers || since.IsZero() {
		return &pb.CheckSilentResponse{Answers: true}, nil
	}
	return &pb.CheckSilentResponse{Silent: now().Sub(since) >= minSilence}, nil
}

// newMember returns the entry for a joiner. A successor gets its predecessor's name, unless a person
// chose another, and stays inside or outside of Raft like its predecessor.
func (s *joinServer) newMember(req *pb.JoinRequest, predecessor *cluster.Member) *pb.Member {
	m := &pb.Member{
		Id: req.GetNodeId(), Name: req.GetName(), Address: req.GetAddress(), Store: req.GetStore(),
		JoinedNs: s.cfg.Now().UnixNano(), AddressEpoch: 1, Format: req.GetFormat(), Witness: len(req.GetTrees()) == 0,
		Trees:    &pb.MemberTrees{Names: req.GetTrees()},
		Follower: s.follower(req),
	}
	if predecessor != nil {
		m.Follower = req.GetFollower() || predecessor.Role == cluster.Follower
	}
	chosen := req.GetFollower() || predecessor != nil && !predecessor.Standby
	m.Standby = m.GetFollower() && !chosen
	mayRename := req.GetDefaultName() != ""
	if predecessor != nil && mayRename {
		m.Name = predecessor.Name
	}
	if admitted, ok := cluster.Find(s.cfg.Log.Members(), cluster.NodeID(m.GetId())); ok {
		m.Follower = admitted.Role == cluster.Follower // the first answer was lost, and this one must say the same
		if mayRename {
			m.Name = admitted.Name
		}
	}
	return m
}
