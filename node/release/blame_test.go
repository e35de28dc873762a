package release

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/manifest"
)

func TestMainTreeIsSuspectUntilItHasRecovered(t *testing.T) {
	trial := manifest.Rollout{Base: 1, Newest: 2, Nodes: []manifest.ReleasedNode{{Node: "me", UpTo: 2}}}
	paused := trial
	paused.State = manifest.RolloutPaused
	failing := gateway.Record{Failure: gateway.Failure{Since: time.Unix(1, 0)}}
	for name, c := range map[string]struct {
		rollout        *manifest.Rollout
		record         gateway.Record
		unplaced, want bool
	}{
		"fails on trial":         {&trial, failing, false, true},
		"not tried yet":          {&trial, gateway.Record{Placed: gateway.Files{Generation: 1}}, false, true},
		"healthy on trial":       {&trial, gateway.Record{}, false, false},
		"paused":                 {&paused, failing, false, false},
		"being taken back":       {nil, failing, true, true},
		"fails without a change": {nil, failing, false, false},
	} {
		if got := isSuspect("me", c.rollout, c.record, c.unplaced); got != c.want {
			t.Errorf("%s: suspect is %v", name, got)
		}
	}
}
