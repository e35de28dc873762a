package api

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/members/leader"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// departureLog has the methods of the log that the service uses.
type departureLog interface {
	Leader() (cluster.NodeID, bool)
	Barrier(ctx context.Context) error
	Revision() manifest.Revision
	Forget(ctx context.Context, id cluster.NodeID) error
}

// DepartureConfig holds the dependencies of the service for members that leave.
type DepartureConfig struct {
	Self      cluster.NodeID
	Log       departureLog
	Peers     *peers.Heartbeats
	Standings func() []leader.Standing
	Logger    *slog.Logger
}

// departureService tells a leaving member when it may go. It moves no votes, because VoterControl
// in package leader does that for all leaving members, one step at a time.
type departureService struct {
	pb.UnimplementedDepartureServer
	cfg DepartureConfig
}

// NewDeparture returns the service for members that leave.
func NewDeparture(cfg DepartureConfig) pb.DepartureServer { return &departureService{cfg: cfg} }

// Depart implements pb.DepartureServer.
func (s *departureService) Depart(ctx context.Context, req *pb.DepartRequest) (*pb.DepartResponse, error) {
	id, ok := transport.Peer(ctx)
	if !ok {
		return nil, status.Error(codes.Unauthenticated, "no certificate")
	}
	if now, ok := s.cfg.Log.Leader(); !ok || now != s.cfg.Self {
		return nil, &cluster.NotLeaderError{Leader: now}
	}
	if err := s.cfg.Log.Barrier(ctx); err != nil {
		return nil, retriable(err)
	}
	all := s.cfg.Standings()
	m, voters, err := standingOf(all, id)
	if err != nil {
		return nil, cluster.ErrNotMember
	}
	if waits, stays := leader.DepartureObstacle(all, m); waits != "" || stays != "" {
		return &pb.DepartResponse{Waits: waits, Stays: stays}, nil
	}
	// Later revisions did not count on the caller's receipts, because it has no vote any more.
	res := &pb.DepartResponse{Revision: cmp.Or(req.GetRevision(), uint64(s.cfg.Log.Revision()))}
	res.Waits = s.lacking(ctx, id, voters, res.GetRevision())
	if res.GetWaits() != "" || !req.GetCommit() {
		return res, nil
	}
	if err := s.cfg.Log.Forget(ctx, id); err != nil {
		return nil, retriable(err)
	}
	s.cfg.Logger.Info("a member has left", "name", m.Name, "id", id)
	return res, nil
}

// lacking returns "" if a majority of the voters has the content up to a revision, and otherwise
// names those that do not.
func (s *departureService) lacking(ctx context.Context, id cluster.NodeID, voters []leader.Standing, revision uint64) string {
	leaving, _ := s.cfg.Peers.Last(id)
	var behind []string
	for _, v := range voters {
		h, alive := s.cfg.Peers.Last(v.ID)
		if v.ID == s.cfg.Self {
			h.State = s.cfg.Peers.State(ctx)
		}
		if !alive || !holdsContent(h.State, leaving.State, revision) {
			behind = append(behind, v.Name)
		}
	}
	if len(voters)-len(behind) >= machine.Majority(len(voters)) {
		return ""
	}
	return fmt.Sprintf("the content up to revision %d is not yet on %s", revision, strings.Join(behind, ", "))
}

// holdsContent reports whether a voter has all content up to a revision that the leaving node could
// give it. Content that no member has any more must not keep a node from leaving.
func holdsContent(voter, leaving *pb.NodeState, revision uint64) bool {
	if voter.GetContent() >= revision {
		return true
	}
	lost := voter.GetMissing() > 0 && len(voter.GetLacks()) > 0 // it has asked all living members in vain
	return lost && voter.GetLooked() >= revision && voter.GetMissing() <= leaving.GetMissing()
}
