package rules

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestStyleOfStoredRules(t *testing.T) {
	for want, stored := range map[Style][]manifest.RolloutRules{
		ShortRollout: {{Canary: 1, StepPercent: 100, HealthFor: time.Second}},
		Trial:        {{Canary: 1, AuthorFirst: true}},
		FullRollout: {
			{Canary: 1, StepPercent: 100, HealthFor: time.Minute},
			{Canary: 1, StepPercent: 100, HealthFor: time.Second, Pause: true},
		},
	} {
		for _, r := range stored {
			if got := StyleOf(r); got != want {
				t.Errorf("%+v has the style %d, want %d", r, got, want)
			}
		}
	}
}
