package nfs

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/rollout/turn"
)

// hurry makes the nodes switch without a further reason.
func (s *farm) hurry() *farm {
	for _, n := range s.nodes {
		n.must("config", "set", "trees.server.standby_after", "14s", "trees.tenants.standby_after", "14s")
	}
	return s
}

func (s *farm) requireNoJobs() {
	s.b.t.Helper()
	for _, n := range s.nodes {
		s.requireJobs(n, "")
	}
}

// addEmptyFolder returns right after a commit, because a gateway has nothing to load for it.
func (s *farm) addEmptyFolder(n *node, number int) {
	s.b.t.Helper()
	disk := &carbonDisk{home: s.units[n].home}
	folder := disk.file(fmt.Sprintf("server/empty%d", number))

	s.b.check(withinAsGateway(time.Minute, func() error { return os.Mkdir(folder, 0o755) }))
	n.must("wait")
}

// Outages that end, a server that flaps and a full export restart nothing, also just after a change. An outage that lasts does.
func TestPromise_Available_OnlyALastingOutageRestartsGateways(t *testing.T) {
	s := newBed(t).farm(2, v4hard)
	s.traffic(1)

	for round, seconds := range []time.Duration{5, 40, 90, 20, 20, 20} {
		s.addEmptyFolder(s.nodes[0], round)
		s.b.server.vanish()
		time.Sleep(seconds * time.Second)
		s.b.server.reappear()
		time.Sleep(10 * time.Second)
		s.awaitOn(false, s.nodes...)
		s.requireNoJobs()
	}

	empty := s.b.server.fill()
	time.Sleep(time.Minute)
	empty()
	s.requireNoJobs()
	s.release(s.nodes[0], 1)

	s.b.server.vanish()
	time.Sleep(turn.HangTime - 10*time.Second)
	s.requireNoJobs()
	s.awaitOn(true, s.nodes...)
	s.release(s.nodes[1], 2)
}

// The server is rebuilt, so that the mounts report stale handles.
func TestPromise_Available_StaleHandlesRestartGatewaysInTurn(t *testing.T) {
	s := newBed(t).farm(2, v4hard)
	s.traffic(1)

	s.b.server.replace(s.export)
	s.awaitOn(true, s.nodes...)
	s.release(s.nodes[0], 1)
}
