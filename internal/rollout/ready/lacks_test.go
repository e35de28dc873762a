package ready

import (
	"testing"
	"time"
)

func TestANodeThatLacksAnArtifactGivesWayOnlyToAWholeGateway(t *testing.T) {
	for name, c := range map[string]struct {
		other Gateway
		gives bool
	}{
		"one that runs it":      {Gateway{ServesMore: []string{"server"}}, true},
		"one that lacks it too": {Gateway{}, false},
		"a last resort":         {Gateway{ServesMore: []string{"server"}, Lacks: 8}, false},
	} {
		f := Facts{Limit: time.Minute, Told: true, Trees: []Tree{{Name: "server", LacksArtifacts: true}}, Gateways: []Gateway{c.other}}
		if why := f.Reasons(); len(why) > 0 != c.gives || !f.ComparesGateways() {
			t.Errorf("%s: %q", name, why)
		}
	}
}
