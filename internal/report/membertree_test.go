package report

import (
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestALostRootAwaitsNoDecision(t *testing.T) {
	for lost, want := range map[bool]uint64{true: 0, false: 1} {
		if got := awaitingDecision(&pb.TreeState{Held: 1, Unfit: true, RootLost: lost}); got != want {
			t.Errorf("with a root that is lost (%v): got %d", lost, got)
		}
	}
}
