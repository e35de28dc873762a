package trees

import (
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestOnlyALostRootCountsAsOne(t *testing.T) {
	for name, c := range map[string]struct {
		state *pb.TreeState
		want  bool
	}{
		"lost":                    {&pb.TreeState{Unfit: true, Held: 1, RootLost: true}, true},
		"just back":               {&pb.TreeState{Held: 1, RootLost: true}, false},
		"no steward, a path held": {&pb.TreeState{Unfit: true, Held: 1, HeldWhat: `"a.xml" (check)`}, false},
	} {
		if got := RootLost(c.state); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
