package pair

import (
	"testing"

	"google.golang.org/grpc/metadata"

	"github.com/gatesync/gatesync/cluster"
)

func TestUnknownAddressInTheJoinersList(t *testing.T) {
	sent, _ := metadata.FromOutgoingContext(WithAbsent(WithAbsent(t.Context(), "observer:1"), "third:1"))
	ctx, members := metadata.NewIncomingContext(t.Context(), sent), []cluster.Member{{Address: "observer:1"}}
	if got := Unknown(ctx, members, nil); got != "third:1" {
		t.Errorf("the list has grown: %q", got)
	}
	if got := Unknown(ctx, members, []string{"third:1"}); got != "" {
		t.Errorf("the cluster has shrunk: %q", got)
	}
}
