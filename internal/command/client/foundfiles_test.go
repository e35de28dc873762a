package client

import (
	"strings"
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

func TestNoAdviceOffersAJoinersFile(t *testing.T) {
	for cause, isOffered := range map[repair.CopyCause]bool{
		repair.SavedAtJoin: false, repair.SavedInTheWay: false, repair.SavedAtStart: false, repair.SavedOverwritten: true,
	} {
		for _, severity := range []pb.LostEdit_Severity{pb.LostEdit_MENTION, pb.LostEdit_FAILURE} {
			lost := &pb.LostEdit{Tree: "nginx", Path: []byte("nginx.conf"), Copy: "x-1", Why: cause.Reason().String(), Severity: severity}
			res := &pb.WaitResponse{Lost: []*pb.LostEdit{lost}}

			got := DescribeLost(res, severity) + DescribeFound(res)
			if strings.Contains(got, "conflicts restore x-1") != isOffered || strings.Count(got, "x-1") != 1 {
				t.Errorf("%s, %v: got %q, want the copy named once, and offered: %t", cause.Reason(), severity, got, isOffered)
			}
		}
	}
}
