package node

import (
	"context"
	"encoding/json"

	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/command/checkup"
	"github.com/gatesync/gatesync/internal/host/platform"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

// openRouter builds the part that brings commands to other members, and takes theirs.
func (n *servers) openRouter() (err error) {
	n.journal = &remote.Journal{Path: n.dir.Path("actions.log"), Node: n.file.Name, Logger: n.logger}
	n.router, err = remote.NewRouter(remote.Config{
		Self: n.file.Node, Name: n.file.Name, Visit: n.opts.Visit, Journal: n.journal, Members: n.members.All,
		Dial: n.server.Dial, Caller: transport.Peer, Relay: n.peers.Via, Parent: n.topology.Parent,
	})
	if err == nil {
		n.onClose(n.router.Close)
		n.router.Register(n.server.GRPC())
	}
	return err
}

// route answers the status page and other members until ctx ends.
func (n *servers) route(ctx context.Context) error {
	pulse.Idle(ctx)
	n.routes.Store(n.router)
	n.router.Run(ctx, n.localService())
	return nil
}

// consoleService adds the calls about this node that exist for the sake of other members.
type consoleService struct {
	pb.LocalServer
	node *servers
}

// Actions implements pb.LocalServer.
func (s consoleService) Actions(_ context.Context, req *pb.ActionsRequest) (*pb.ActionsResponse, error) {
	actions, err := s.node.journal.List(int(req.GetLimit()))
	if err != nil {
		return nil, err
	}
	b, err := json.Marshal(actions)
	return &pb.ActionsResponse{Json: b}, err
}

// Doctor implements pb.LocalServer.
func (s consoleService) Doctor(ctx context.Context, req *pb.DoctorRequest) (*pb.DoctorResponse, error) {
	if req.GetTrial() {
		return s.node.selfTest(ctx), nil
	}
	report, err := checkup.Run(platform.With(ctx, s.node.opts.Host), s.node.settings.current())
	if err != nil {
		return nil, err
	}
	b, err := json.Marshal(report)
	return &pb.DoctorResponse{Json: b}, err
}
