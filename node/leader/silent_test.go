package leader

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

func TestAFailingEditIsNoRepairForASilentGateway(t *testing.T) {
	failing := &pb.TreeState{
		Name: "site", Health: &pb.TreeHealth{Failed: "500"},
		Gateway: &pb.GatewayState{Placed: 2, Loaded: 2, Failure: &pb.GatewayFailure{Revision: 1}},
	}
	for name, c := range map[string]struct {
		last    *pb.TreeState
		witness bool
		want    machine.RolloutAction
	}{
		"never heard":  {want: machine.RolloutReturn},
		"last healthy": {last: &pb.TreeState{Name: "site", Hooks: []*pb.HookRun{{Ok: true}}}, want: machine.RolloutReturn},
		"last failing": {last: failing, want: machine.RolloutFinish},
		"another tree": {last: &pb.TreeState{Name: "certs"}, want: machine.RolloutFinish},
		"a witness":    {witness: true, want: machine.RolloutFinish},
	} {
		since, at := time.Unix(1, 0), time.Unix(1, 0)
		now := func() time.Time { return at }
		g := Gateways{
			Self: "a", Now: now, Peers: peers.New(peers.Config{Self: "a", Now: now}),
			Members: func() []cluster.Member { return []cluster.Member{{ID: "a"}, {ID: "b", Witness: c.witness}} },
			Own:     func() []*pb.TreeState { return []*pb.TreeState{failing} },
		}
		if c.last != nil {
			if err := g.Peers.Hear("b", &pb.NodeState{Id: "b", Trees: []*pb.TreeState{c.last}}, nil); err != nil {
				t.Fatal(err)
			}
		}
		r := manifest.Rollout{Base: 1, Newest: 2, Nodes: []manifest.ReleasedNode{{Node: "a", UpTo: 2}}}
		tried := newTrial("site", r.Base)
		tried.note([]manifest.Commit{{Revision: 2, ID: manifest.ChangesetID{Node: "a"}}}, 2)
		var step RolloutStep
		for range 2 {
			at = at.Add(time.Minute)
			step = tried.nextAuthorFirst(r, g.Of("site", r, since), at)
		}
		if step.Action != c.want {
			t.Errorf("%s: got %+v, want action %d", name, step, c.want)
		}
	}
}
