package api

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/internal/trees"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// contents is a stream that nothing is sent to.
type contents struct {
	grpc.ServerStreamingServer[pb.ContentChunk]
	ctx context.Context
}

func (c contents) Context() context.Context { return c.ctx }

// While a tree is not open, a command does not say that there are no conflicts, or that a path is in
// no tree.
func TestNothingIsDeniedWhileATreeOpens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &localService{cfg: LocalConfig{Log: memberLog{}, Trees: trees.NewSet([]string{"server"}, nil)}}
		_, list := s.Conflicts(t.Context(), &pb.ConflictsRequest{Action: "list"})
		_, drop := s.Conflicts(t.Context(), &pb.ConflictsRequest{Action: "drop", Ids: []string{"x-1"}})
		show := s.Content(&pb.ContentRequest{Conflict: "x-1"}, contents{ctx: t.Context()})
		_, why := s.Why(t.Context(), &pb.WhyRequest{Path: []byte("/srv/conf/a.xml")})
		for command, err := range map[string]error{"conflicts": list, "conflicts drop": drop, "conflicts show": show, "why": why} {
			if err == nil || !strings.Contains(err.Error(), "tree server is not open yet") {
				t.Errorf("%s: %v", command, err)
			}
		}
	})
}
