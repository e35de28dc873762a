package deletions

import (
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestOnlyTheStateOfProcessorsMayEmptyATree(t *testing.T) {
	const processorState = "governance/repository/components/org.apache.synapse.message.processor/"
	state := func(n int) []File { return files(n, processorState+"%d.properties", "PAUSED %d", time.Time{}) }
	others := files(3, "governance/other/%d", "%d", time.Time{})
	for name, c := range map[string]struct {
		stage Stage
		gone  []File
		hold  bool
	}{
		"one processor":          {gone: state(3)},
		"a release of many":      {gone: state(30)},
		"held by an old version": {stage: Held, gone: state(3)},
		"other files":            {gone: others, hold: true},
		"both":                   {gone: slices.Concat(state(3), others), hold: true},
	} {
		if got := Judge(manifest.DefaultDeleteLimit(), change(c.stage, c.gone, nil, nil)).Hold; got != c.hold {
			t.Errorf("%s: held is %t", name, got)
		}
	}
}
