package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// gatewaySoak is a cluster with checks, hooks and rollouts that gets one change and one fault after
// another.
type gatewaySoak struct {
	t     *testing.T
	c     *cluster
	rng   *rand.Rand
	round int
	done  map[string]int // rounds, by their change and by their fault
}

func (s *gatewaySoak) node() *node { return s.c.nodes[s.rng.IntN(len(s.c.nodes))] }

func (s *gatewaySoak) pause(most time.Duration) {
	_ = sleep(s.t.Context(), time.Duration(s.rng.Int64N(int64(most)))) // ends early only with the test
}

// change changes a file. It returns a text that all gateways must get, or "" if the change is bad.
func (s *gatewaySoak) change(n *node) (text string) {
	name := fmt.Sprintf("%d.conf", s.rng.IntN(4))
	text = fmt.Sprintf("round %d\n", s.round)
	kind := []string{"edit", "edit", "publish", "unhealthy edit", "edit beside a typo"}[s.rng.IntN(5)]
	s.done[kind]++
	switch kind {
	case "publish":
		from := filepath.Join(s.c.dir, fmt.Sprint("release", s.round))
		write(s.t, from, name, text)
		n.must("publish", "--from", from, "--wait", "none", "--timeout", patience.String(), ".")
	case "unhealthy edit":
		write(s.t, n.tree, name, "SICK "+text)
		return ""
	case "edit beside a typo":
		other := s.node()
		write(s.t, other.tree, "typo.conf", "TYPO\n")
		write(s.t, n.tree, name, text)
		s.pause(4 * time.Second)
		removeFile(s.t, filepath.Join(other.tree, "typo.conf"))
	default:
		write(s.t, n.tree, name, text)
	}
	return text
}

// fault ends some daemons and starts them again.
func (s *gatewaySoak) fault() {
	for range s.rng.IntN(4) {
		s.pause(1500 * time.Millisecond)
		n := s.node()
		if s.rng.IntN(4) == 0 {
			s.done["stops"]++
			n.term()
		} else {
			s.done["kills"]++
			n.kill()
		}
		n.start()
	}
}

// restoreSnapshots restores all machines from snapshots that were taken a moment apart, during a change.
func (s *gatewaySoak) restoreSnapshots() {
	s.done["restored snapshots"]++
	write(s.t, s.node().tree, "0.conf", fmt.Sprintf("before the snapshots of round %d\n", s.round))
	var disks []diskSnapshot
	for _, i := range s.rng.Perm(len(s.c.nodes)) {
		s.pause(100 * time.Millisecond)
		disks = append(disks, s.c.nodes[i].snapshotDisks())
	}
	for _, d := range disks {
		d.restore()
		d.node.forgetOthers()                                         // as the manual says for the restore of all machines
		write(s.t, "/", d.node.gatewayFile(), d.node.configuration()) // a machine that boots starts its gateway
	}
	for _, i := range s.rng.Perm(len(s.c.nodes)) {
		s.c.nodes[i].start()
	}
}

// settle runs `wait` on the author of a change until it succeeds for all nodes. Each time that it exits
// with 0, the gateways that it names must run the change.
func (s *gatewaySoak) settle(author *node, text string) {
	eventually(s.t, 3*time.Minute, "wait succeeds for all nodes", func() error {
		a := author.ask("wait", "--json")
		var out struct{ Applied []string }
		if err := json.Unmarshal([]byte(a.stdout), &out); err != nil || a.code != 0 {
			return fmt.Errorf("%+v", a)
		}
		for _, n := range s.c.nodes {
			runs := n.loaded()
			wrong := !strings.Contains(runs, text) || strings.Contains(runs, "SICK") || strings.Contains(runs, "TYPO")
			if wrong && slices.Contains(out.Applied, n.name) {
				s.t.Fatalf("round %d: wait exits with 0, and %s runs %q, want %q\n%s", s.round, n.name, runs, text, author.ask("log").stdout)
			}
		}
		if len(out.Applied) < len(s.c.nodes) {
			return errors.New("only " + strings.Join(out.Applied, ", "))
		}
		return nil
	})
}

// requireQuiet checks that each gateway runs exactly its tree, and that all trees are equal.
func (s *gatewaySoak) requireQuiet() {
	for _, n := range s.c.nodes {
		s.settle(n, "")
	}
	s.c.waitEqual(time.Minute)
	requireLoaded(s.t, s.c.nodes[0].configuration(), s.c.nodes...)
}

// Good and bad changes meet kills, stops and restored disk snapshots. No person acts. After each round
// every gateway runs exactly its tree, and `wait` has never exited with 0 before. That takes a few
// rounds, or the time in GATESYNC_SOAK.
func TestPromise_Truth_GatewaySoak(t *testing.T) {
	t.Parallel()
	limit := soakDuration(t)
	s := &gatewaySoak{t: t, c: newCluster(t, 3), rng: rand.New(rand.NewPCG(seedOf(t), 3)), done: map[string]int{}}
	for i := range 4 {
		write(t, s.c.nodes[0].tree, fmt.Sprintf("%d.conf", i), "first\n")
	}
	s.c.nodes[0].waitNewestFormat()
	s.c.nodes[0].waits()
	for _, n := range s.c.nodes {
		n.attachGateway("\n    rollout: {health_for: 1s}")
	}
	s.requireQuiet()
	for begun := time.Now(); s.round < size(2, 10) || time.Since(begun) < limit; {
		if s.round++; s.rng.IntN(6) == 0 {
			s.restoreSnapshots()
		} else {
			author := s.node()
			text := s.change(author)
			s.fault()
			s.settle(author, text)
		}
		s.requireQuiet()
	}
	t.Logf("%d rounds: %v", s.round, s.done)
}
