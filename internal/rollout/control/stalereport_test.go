package control

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

func TestTrialLeavesAnUnfinishedEditOnlyAfterALateEnoughReport(t *testing.T) {
	begun := time.Unix(1000, 0)
	r := manifest.Rollout{Base: 1, Newest: 2, Nodes: []manifest.ReleasedNode{{Node: "a", UpTo: 2}}}
	for said, want := range map[time.Duration]machine.RolloutAction{time.Second: 0, takeback.WriterGracePeriod: machine.RolloutRelease} {
		gateways := []Gateway{
			{ID: "a", Alive: true, hooked: true, awaitsWriter: true, Said: begun.Add(said)},
			{ID: "b", Alive: true, hooked: true},
		}
		if got := (&trial{delayedSince: begun}).nextAuthorFirst(r, gateways, begun.Add(takeback.WriterGracePeriod)); got.Action != want {
			t.Errorf("report after %s: action %v, want %v", said, got.Action, want)
		}
	}
}
