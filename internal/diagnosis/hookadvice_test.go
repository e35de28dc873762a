package diagnosis

import (
	"testing"

	"github.com/gatesync/gatesync/internal/repair"
	"github.com/gatesync/gatesync/node/release"
	"github.com/gatesync/gatesync/node/status"
)

func TestFailedHookAdvisesRetryOnlyWithoutAKnownCause(t *testing.T) {
	for want, tree := range map[string]status.TreeStatus{
		runRetry:               {},
		"gatesync revert 4":    {Breakage: &status.Breakage{From: 4, To: 4}},
		"gatesync diff --held": {CheckRefuses: []status.TroubleStatus{{Path: "a", Why: repair.Untried + "it does not run"}}},
	} {
		tree.Release = &release.Status{Health: &release.Outcome{}}
		if found := hooks(tree); found[len(found)-1].Command != want {
			t.Errorf("got %+v, want the command %q", found, want)
		}
	}
}
