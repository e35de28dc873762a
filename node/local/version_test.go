package local

import (
	"context"
	"errors"
	"testing"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/internal/host/platform"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport/minversion"
)

// statusOnly is a daemon of 1.5.0 or before.
type statusOnly struct {
	pb.UnimplementedLocalServer
	json string
}

func (s statusOnly) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Json: []byte(s.json)}, nil
}

func TestDialRefusesAnOlderDaemon(t *testing.T) {
	for status, isRefused := range map[string]bool{
		`{"node": {"version": "1.5.0"}, "format": {"newest": 9}}`:  false,
		`{"node": {"version": "1.4.0"}, "format": {"newest": 9}}`:  true,
		`{"node": {"version": "custom"}, "format": {"newest": 8}}`: true,
	} {
		dir := t.TempDir()
		ln, err := ListenOn(platform.Host{}, dir)
		if err != nil {
			t.Fatal(err)
		}
		srv := grpc.NewServer()
		pb.RegisterLocalServer(srv, statusOnly{json: status})
		go func() { _ = srv.Serve(ln) }() // Dial reports a failure
		t.Cleanup(srv.Stop)

		conn, err := Dial(t.Context(), dir)
		if err == nil {
			err = conn.Close()
		}
		if isRefused != errors.As(err, new(*minversion.Error)) || !isRefused && err != nil {
			t.Errorf("%s: %v", status, err)
		}
	}
}
