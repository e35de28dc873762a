package node

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/web/page"
	"github.com/gatesync/gatesync/internal/web/session"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// pageService gives out the credential of the status page, on the local socket.
type pageService struct {
	pb.UnimplementedPageServer
	sessions *session.Store
	address  string // of the page; empty if it is switched off
}

// OpenPage implements pb.PageServer.
func (s *pageService) OpenPage(ctx context.Context, req *pb.OpenPageRequest) (*pb.OpenPageResponse, error) {
	duration := time.Duration(req.GetSessionNs())
	switch {
	case s.address == "":
		return nil, status.Error(codes.FailedPrecondition,
			"this node has no status page: run `gatesync config set http 127.0.0.1:7947`, and restart the daemon")
	case duration <= 0 || duration > session.MaxDuration:
		return nil, status.Error(codes.InvalidArgument, "a session lasts longer than zero, and at most 24 hours")
	}
	link := s.sessions.Issue(remote.ActorOf(ctx).User, duration)
	return &pb.OpenPageResponse{Address: s.address, Link: page.LinkPath(link), ExpiresNs: link.Expires.UnixNano()}, nil
}

// ClosePage implements pb.PageServer.
func (s *pageService) ClosePage(context.Context, *pb.ClosePageRequest) (*pb.ClosePageResponse, error) {
	return &pb.ClosePageResponse{Ended: uint32(s.sessions.EndAll())}, nil
}
