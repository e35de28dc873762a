package local

import (
	"context"
	"encoding/json"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport/minversion"
)

// ProgramServer tells commands the version of the daemon.
type ProgramServer struct {
	pb.UnimplementedProgramServer
	Number string
}

// Version implements pb.ProgramServer.
func (p ProgramServer) Version(context.Context, *pb.VersionRequest) (*pb.VersionResponse, error) {
	return &pb.VersionResponse{Version: p.Number, Format: machine.MaxFormat}, nil
}

// checkVersion returns a *minversion.Error if the daemon is too old.
func checkVersion(ctx context.Context, conn *grpc.ClientConn, dir string) error {
	res, err := pb.NewProgramClient(conn).Version(ctx, &pb.VersionRequest{})
	if status.Code(err) == codes.Unimplemented {
		res, err = versionInStatus(ctx, conn)
	}
	if err != nil {
		return err
	}

	if minversion.TooOld(res.GetVersion(), res.GetFormat()) {
		const advice = "restart it, so that it runs the installed version; if its cluster has other nodes, " + minversion.ClusterAdvice
		return &minversion.Error{Who: "the daemon of " + dir, Version: res.GetVersion(), Advice: advice}
	}
	return nil
}

func versionInStatus(ctx context.Context, conn *grpc.ClientConn) (*pb.VersionResponse, error) {
	res, err := pb.NewLocalClient(conn).Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return nil, err
	}

	var s struct {
		Node   struct{ Version string }
		Format struct{ Newest uint32 }
	}
	if err := json.Unmarshal(res.GetJson(), &s); err != nil {
		return nil, fmt.Errorf("read the daemon's status: %w", err)
	}
	return &pb.VersionResponse{Version: s.Node.Version, Format: s.Format.Newest}, nil
}
