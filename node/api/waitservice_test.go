package api

import (
	"testing"

	"github.com/gatesync/gatesync/internal/rollout/serving"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestWaitAsksAgainOnlyAGatewayThatHasReturned(t *testing.T) {
	tree := func(name string, condition serving.Condition) []*pb.TreeState {
		return []*pb.TreeState{{Name: name, Gateway: &pb.GatewayState{Condition: string(condition)}}}
	}
	cases := map[string]struct {
		answered serving.Condition
		newest   []*pb.TreeState
		want     bool
	}{
		"it serves again":      {serving.Stopped, tree("server", serving.Serves), true},
		"it is back and fails": {serving.Stopped, tree("server", serving.Fails), true},
		"it is still stopped":  {serving.Stopped, tree("server", serving.Stopped), false},
		"it is starting":       {serving.Stopped, tree("server", serving.Starting), true},
		"another tree serves":  {serving.Stopped, tree("other", serving.Serves), false},
		"it has always served": {serving.Serves, tree("server", serving.Serves), false},
	}

	for name, c := range cases {
		answer := &memberAnswer{isPassable: true, trees: tree("server", c.answered)}
		answer.noteReturn(c.newest)
		if got := answer.hasReturned(); got != c.want {
			t.Errorf("%s: hasReturned is %t, want %t", name, got, c.want)
		}
	}
}
