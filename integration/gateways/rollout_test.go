package gateways

import (
	"errors"
	"strings"
	"testing"
)

// TestBadConfiguration gives gateways a configuration that the check refuses, and one that passes it
// and answers every request with an error. Both are written by hand and published. No other gateway
// ever has them, and what fails in life is taken back by itself.
func TestBadConfiguration(t *testing.T) {
	t.Parallel()
	for name, of := range map[string]func(*testing.T) site{"nginx": nginxSite, "haproxy": haproxySite, "synapse": synapseSite} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := of(t)
			nodes := startChecked(t, s, ", health_within: 2s}\n    rollout: {health_for: 2s}")
			one, two, three := nodes[0], nodes[1], nodes[2]

			ends := []func(){one.sameAs(s.good(1)), three.sameAs(s.good(1))}
			underLoad(t, nodes, "failing by hand, taken back", func() {
				two.write(s.page, s.failing)
				two.fails()
				two.over("last taken back")
				two.recovers()
			}, two)
			for _, end := range ends {
				end()
			}

			ends = []func(){two.sameAs(s.good(1)), three.sameAs(s.good(1))}
			underLoad(t, nodes, "broken and published, refused by the check", func() {
				if out, err := one.publish(s.broken); err == nil || !strings.Contains(out, s.complaint) {
					t.Errorf("publish of a broken page: %v\n%s", err, out)
				}
			})
			underLoad(t, nodes, "failing and published, taken back", func() {
				if out, err := one.publish(s.failing); err == nil || !strings.Contains(out, "was taken back on all nodes") {
					t.Errorf("publish of a failing page: %v\n%s", err, out)
				}
				one.recovers()
			}, one)
			for _, end := range ends {
				end()
			}

			underLoad(t, nodes, "corrected and published", func() {
				if out, err := one.publish(s.good(2), "--rollout", "step=2,health_for=2s"); err != nil {
					t.Errorf("publish of a good page: %v\n%s", err, out)
				}
				for _, n := range nodes {
					n.serves(2)
				}
			})

			// This comes last, because Synapse may refuse what follows a file that it could not read.
			ends = []func(){one.sameAs(s.good(2)), three.sameAs(s.good(2))}
			var mayFail []checked
			if s.reads {
				mayFail = []checked{two}
			}
			underLoad(t, nodes, "broken by hand, refused by the check", func() {
				two.write(s.page, s.broken)
				two.waitForStatus(s.complaint)
			}, mayFail...)
			for _, end := range ends {
				end()
			}
		})
	}
}

// fails waits until the gateway answers with an error.
func (c checked) fails() {
	c.t.Helper()
	eventually(c.t, patience, "the gateway of "+c.name+" fails", func() error {
		status, _, err := get(c.gateway.base + "/shop")
		if err == nil && status < 500 {
			err = errors.New("it is well")
		}
		return err
	})
}

// recovers waits until the gateway serves version 1 again. A worker from before a reload may still
// answer for a moment.
func (c checked) recovers() {
	c.t.Helper()
	for range 50 {
		c.serves(1)
	}
}

// over waits until no rollout is in progress, and the status contains a text.
func (c checked) over(text string) {
	c.t.Helper()
	eventually(c.t, patience, "the rollout ends", func() error {
		out := c.must("rollout") + c.must("log", "--limit", "1")
		if !strings.Contains(out, "no rollout is in progress") || !strings.Contains(strings.ToLower(out), text) {
			return errors.New(out)
		}
		return nil
	})
}
