package report

import (
	"testing"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestWhichNodesCountAsReadyGateways(t *testing.T) {
	well, held := []*pb.TreeState{{Name: "server"}}, []*pb.TreeState{{Name: "server", Held: 24}}
	sent := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		state *pb.NodeState
		ready bool
		lacks int
		age   time.Duration
	}{
		"well":                {&pb.NodeState{Trees: well, Shortfall: &pb.Shortfall{AgeMs: 300}}, true, 0, 300 * time.Millisecond},
		"ready despite holds": {&pb.NodeState{Trees: held, Shortfall: &pb.Shortfall{Entries: 24}}, true, 24, 0},
		"drained":             {state: &pb.NodeState{Trees: well, Shortfall: &pb.Shortfall{}, Unready: "drained"}},
		"a single resync":     {state: &pb.NodeState{Trees: well, Visit: true}},
		"older, well":         {&pb.NodeState{Trees: well}, true, 0, time.Second},
		"older, held":         {state: &pb.NodeState{Trees: held}},
	} {
		g, ok := readyGateway(c.state, sent)
		if ok != c.ready || ok && (g.Lacks != c.lacks || sent.Sub(g.At) != c.age) {
			t.Errorf("%s: %+v, %v", name, g, ok)
		}
	}
}
