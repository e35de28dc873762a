package standby

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestAChangeIsMissedUnlessAProbeOrTheGatewayCameAfterIt(t *testing.T) {
	const change = 5
	for name, test := range map[string]struct {
		probed, answered manifest.Revision
		isMissed         bool
	}{
		"the mount has failed first":                 {probed: 4, answered: 4, isMissed: true},
		"the same with a gateway that does not tell": {probed: 4, isMissed: true},
		"a probe has followed the change":            {probed: change},
		"the gateway has answered before the probe":  {probed: 4, answered: change},
	} {
		g := Guard{watch: watch{seenUpTo: test.probed}}

		if got := g.mayHaveMissedChange(TreeFacts{Revision: change, Answered: test.answered}); got != test.isMissed {
			t.Errorf("%s: got %t, want %t", name, got, test.isMissed)
		}
	}
}
