package api

import (
	"testing"

	"github.com/gatesync/gatesync/internal/rollout/serving"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// stateOf returns what a node reports of a tree whose gateway is in some condition.
func stateOf(tree string, condition serving.Condition) []*pb.TreeState {
	state := &pb.TreeState{Name: tree, Gateway: &pb.GatewayState{Condition: string(condition)}}
	switch condition {
	case serving.Stopped, serving.Fails:
		state.Failed = "the gateway " + condition.Describe()
	case serving.Drained:
		state.Gateway = &pb.GatewayState{Condition: string(serving.Serves), Drained: true}
	default:
	}
	return []*pb.TreeState{state}
}

func TestWaitAsksAgainOnlyAGatewayThatHasReturned(t *testing.T) {
	cases := map[string]struct {
		answered serving.Condition
		newest   []*pb.TreeState
		want     bool
	}{
		"it serves again":             {serving.Stopped, stateOf("server", serving.Serves), true},
		"it is back and fails":        {serving.Stopped, stateOf("server", serving.Fails), true},
		"it is still stopped":         {serving.Stopped, stateOf("server", serving.Stopped), false},
		"it is back, and drained":     {serving.Stopped, stateOf("server", serving.Drained), true},
		"it is starting":              {serving.Stopped, stateOf("server", serving.Starting), true},
		"another tree serves":         {serving.Stopped, stateOf("other", serving.Serves), false},
		"it has always served":        {serving.Serves, stateOf("server", serving.Serves), false},
		"it has served while drained": {serving.Drained, stateOf("server", serving.Serves), false},
	}

	for name, c := range cases {
		answer := &memberAnswer{trees: stateOf("server", c.answered)}
		answer.noteReturn(c.newest, 7)
		if got := answer.hasReturned(); got != c.want {
			t.Errorf("%s: hasReturned is %t, want %t", name, got, c.want)
		}
	}
}

// The timeout may leave no time for another round, so this answer can be the last.
func TestARoundCallsAReturnedGatewayLate(t *testing.T) {
	const revision = 7
	cases := map[serving.Condition]pb.NodeOutcome_State{
		serving.Starting: pb.NodeOutcome_LATE,
		serving.Serves:   pb.NodeOutcome_LATE,
		serving.Stopped:  pb.NodeOutcome_OUT_OF_SERVICE,
	}

	for newest, want := range cases {
		served := &memberAnswer{isPassable: true, trees: stateOf("server", serving.Serves)}
		stopped := &memberAnswer{isPassable: true, trees: stateOf("server", serving.Stopped)}
		stopped.noteReturn(stateOf("server", newest), revision)
		passOver([]*memberAnswer{served, stopped}, revision)

		if got, _ := stopped.outcome(revision); got != want {
			t.Errorf("a stopped gateway that now %s counts as %s, want %s", newest.Describe(), got, want)
		}
	}
}

func TestAReturnKeepsTheRefusalsOfAnAnswer(t *testing.T) {
	refusal := &pb.NodeArtifact{Tree: "server", Fails: true}
	answer := &memberAnswer{trees: stateOf("server", serving.Drained), artifacts: []*pb.NodeArtifact{refusal}}
	answer.noteReturn(stateOf("server", serving.Serves), 7)

	res := waitResponse(7, []*memberAnswer{answer}, nil)
	if got := res.GetArtifacts(); len(got) != 1 || got[0] != refusal {
		t.Errorf("the response has the artifacts %v, want the refusal", got)
	}
}
