package doctor

import (
	"fmt"
	"strings"
	"testing"
)

func TestSetUpsBehindFirewalls(t *testing.T) {
	addObserver := func(c *Cluster, heard bool) {
		c.Members = append(c.Members, Member{
			Name: "dmz", Address: "192.0.2.9:7946", Observer: true, Heard: heard, Err: "timed out", TimedOut: true,
		})
	}
	becomeObserver := func(c *Cluster, reached int) {
		c.Observer, c.Voter = true, false
		c.Members = append(c.Members, Member{Name: "gw9", Voter: true})
		for i := range c.Members[reached:] {
			c.Members[reached+i].Err, c.Members[reached+i].Heard = "timed out", true
		}
	}

	for name, c := range map[string]struct {
		change   func(*Cluster)
		problems int
		says     string
	}{
		"an observer behind NAT":   {func(c *Cluster) { addObserver(c, true) }, 0, ""},
		"an observer that is down": {func(c *Cluster) { addObserver(c, false) }, 1, "dmz is down"},
		"it reaches a majority":    {func(c *Cluster) { becomeObserver(c, 2) }, 0, "if votes move"},
		"it only receives":         {func(c *Cluster) { becomeObserver(c, 1) }, 0, "cannot send any"},
		"only the daemon has the proxy": {func(c *Cluster) {
			for i := range c.Members {
				m := &c.Members[i]
				m.Err, m.Heard, m.ReachedByDaemon, m.DaemonProxy = "refused", true, true, "http://proxy:3128"
			}
		}, 0, "through the proxy http://proxy:3128"},
	} {
		f := healthyFacts()
		c.change(&f.Cluster)
		checks := Examine(f)
		said := fmt.Sprintf("%+v", checks)
		if Count(checks, Problem) != c.problems || !strings.Contains(said, c.says) || strings.Contains(strings.ToLower(said), "open port") {
			t.Errorf("%s: %s", name, said)
		}
	}
}
