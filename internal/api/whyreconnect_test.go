package api

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// why repeats a call that fails only because the connection to a restarted member is not back yet.
// If it stays unavailable, the answer has the cause.
func TestWhyWaitsForTheConnectionToALiveMember(t *testing.T) {
	for failures, want := range map[int]string{3: "", 1000: "connection refused"} {
		calls := 0
		answer := func(_ context.Context, _ string, _, reply any, _ *grpc.ClientConn, _ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
			if calls++; calls <= failures {
				return status.Error(codes.Unavailable, "connection refused")
			}
			reply.(*pb.WhyResponse).Json = []byte("{}")
			return nil
		}
		conn, err := grpc.NewClient("passthrough:gw2",
			grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUnaryInterceptor(answer))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		m := cluster.Member{ID: "n-2", Name: "gw2"}
		s := &localService{cfg: LocalConfig{Self: "n-1", Peers: peersOf(t, m), Dial: fixedDialer{conn}}}
		if err := s.cfg.Peers.Hear(m.ID, &pb.NodeState{Id: "n-2"}, nil); err != nil {
			t.Fatal(err)
		}
		got := s.askWhy(t.Context(), []cluster.Member{m}, "server", "a.xml")[0].Error
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("after %d failures: %q, want %q", failures, got, want)
		}
	}
}
