package report

import (
	"testing"

	"github.com/gatesync/gatesync/internal/rollout/planner"
)

func TestAnOldLogExplainsALagOnlyByThisNodesOwnWaits(t *testing.T) {
	for cause, explains := range map[planner.Cause]bool{planner.ByRollout: false, planner.ByOtherTree: false, planner.ByPin: true} {
		waits := planner.Waits{{Stage: planner.Place, Cause: cause, From: 5}}
		if !waits.Explain(4) || withoutRollouts(waits).Explain(4) != explains {
			t.Errorf("%s explains the lag: %t", cause, !explains)
		}
	}
}
