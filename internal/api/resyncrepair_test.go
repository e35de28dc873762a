package api

import "testing"

func TestOnlyAStopMakesASwappedRootABackup(t *testing.T) {
	for name, c := range map[string]struct {
		resync                Resync
		gatewayRuns, deployed bool
	}{
		"both run":     {gatewayRuns: true, deployed: true},
		"no gateway":   {},
		"no daemon":    {resync: Resync{noDaemon: true}, gatewayRuns: true},
		"a new daemon": {resync: Resync{justStarted: true}, gatewayRuns: true},
	} {
		if got := c.resync.ranThroughout(c.gatewayRuns); got != c.deployed {
			t.Errorf("%s: taken for a deployment: %v", name, got)
		}
	}
}
