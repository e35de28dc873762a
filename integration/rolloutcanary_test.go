package integration

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// waitRollout waits until `rollout status` on a node has a text.
func (n *node) waitRollout(t *testing.T, text string) {
	t.Helper()
	eventually(t, time.Minute, "the status of the rollout says "+text, func() error {
		if s := n.ask("rollout", "status"); !strings.Contains(s.stdout, text) {
			return errors.New(s.stdout)
		}
		return nil
	})
}

// An operator's reaction to an unhealthy canary does not give the change to another gateway.
func TestPromise_Gateway_AnUnhealthyCanaryIsNotReplaced(t *testing.T) {
	t.Parallel()
	for name, react := range map[string]func(canary, other *node){
		"hold":    func(canary, _ *node) { canary.must("hold", "server") },
		"restart": func(canary, _ *node) { canary.term(); canary.start() },
		"remove":  func(canary, other *node) { canary.kill(); other.must("remove", canary.name) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := rollingOut(t, 3)
			canary := c.except(c.leader(time.Minute))[0]
			others := c.except(canary)
			check := never(t, "BAD", others...)
			write(t, canary.tree, "routes.xml", "BAD")
			canary.waitRollout(t, "running")
			react(canary, others[0])
			others[0].waitRollout(t, "last taken back")
			check()
		})
	}
}
