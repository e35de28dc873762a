package twin

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/testbed/vcluster"
	"github.com/gatesync/gatesync/wait"
)

// The guide's HAProxy has the default timers.
const (
	checkInterval = 2 * time.Second
	checksToFall  = 3
	checksToRise  = 2
)

// health is what one backend of HAProxy thinks of one server. The zero value is up.
type health struct {
	isDown   bool
	contrary int // how many checks in a row have said otherwise
}

func (h *health) note(passed bool) {
	needed := checksToFall
	if h.isDown {
		needed = checksToRise
	}

	h.contrary++
	if passed != h.isDown || h.contrary >= needed {
		*h = health{isDown: !passed}
	}
}

// server is a gateway in the two backends of the guide.
type server struct {
	node    *vcluster.Node
	ready   health // /readyz and the gateway's port
	running health // only the port
	isReady bool   // at the last check
	hasTurn bool   // it has left for a release, and is not back
}

// balancer is that of the guide. Beside a shared directory, it checks only the ports.
type balancer struct {
	asksReadyz bool
	tell       func(change string) // for the timeline

	mu      sync.Mutex
	servers []*server
}

func newBalancer(nodes []*vcluster.Node, asksReadyz bool) *balancer {
	b := &balancer{asksReadyz: asksReadyz, tell: func(string) {}}
	for _, n := range nodes {
		b.servers = append(b.servers, &server{node: n, isReady: true})
	}
	return b
}

// check checks each server on its own, so that one that hangs delays no other.
// The checks have the same instants in both runs, and none is that of a step or a request.
func (b *balancer) check(ctx context.Context) {
	const apart = 250 * time.Microsecond
	first := time.Now().Add(checkInterval + apart)

	var checking sync.WaitGroup
	for _, s := range b.servers {
		checking.Go(func() {
			for next := first; wait.For(ctx, time.Until(next)) == nil; next = next.Add(checkInterval) {
				b.checkOnce(s)
			}
		})
	}
	checking.Wait()
}

func (b *balancer) checkOnce(s *server) {
	runs := s.node.Gateway.Runs()
	code, reasons := http.StatusOK, ""
	if b.asksReadyz {
		code, reasons = s.node.Readyz()
	}
	isReady := code == http.StatusOK && runs

	b.mu.Lock()
	defer b.mu.Unlock()
	s.isReady = isReady
	wasDown := s.ready.isDown
	s.ready.note(isReady)
	if s.ready.isDown != wasDown {
		b.tell(fmt.Sprintf("%s is in: %t %s", s.node.Name, wasDown, strings.TrimSpace(reasons)))
	}
	s.running.note(runs)
	s.hasTurn = strings.Contains(reasons, "until it has loaded a release") || s.hasTurn && isReady && s.ready.isDown
}

// divertedShare returns which part of a gateway's requests it gets only because others have their turns.
func (b *balancer) divertedShare() float64 {
	used := len(b.nodes(func(s *server) bool { return !s.ready.isDown }))
	out := len(b.nodes(func(s *server) bool { return s.ready.isDown && s.hasTurn }))
	if used == 0 {
		return 0
	}
	return float64(out) / float64(used+out)
}

// pool returns the gateways that get requests: the ready ones, or else all that run.
func (b *balancer) pool() []*vcluster.Node {
	if ready := b.nodes(func(s *server) bool { return !s.ready.isDown }); len(ready) > 0 {
		return ready
	}
	return b.nodes(func(s *server) bool { return !s.running.isDown })
}

// readyNodes returns the gateways that are in the pool, and have passed their last check.
func (b *balancer) readyNodes() []*vcluster.Node {
	return b.nodes(func(s *server) bool { return s.isReady && !s.ready.isDown })
}

func (b *balancer) nodes(fits func(*server) bool) []*vcluster.Node {
	b.mu.Lock()
	defer b.mu.Unlock()
	return lists.Map(lists.Filter(b.servers, fits), func(s *server) *vcluster.Node { return s.node })
}

func TestAServerFallsAfterThreeChecksAndRisesAfterTwo(t *testing.T) {
	passed := []bool{false, false, true, false, false, false, true, false, true, true}
	want := []bool{false, false, false, false, false, true, true, true, true, false}

	var h health
	var got []bool
	for _, p := range passed {
		h.note(p)
		got = append(got, h.isDown)
	}
	if !slices.Equal(got, want) {
		t.Errorf("it is down %v, want %v", got, want)
	}
}

func TestOnlyATurnDivertsRequests(t *testing.T) {
	used, unready, inTurn := &server{}, &server{ready: health{isDown: true}}, &server{ready: health{isDown: true}, hasTurn: true}
	for name, c := range map[string]struct {
		servers []*server
		want    float64
	}{
		"one of two has its turn":    {[]*server{used, inTurn}, 0.5},
		"one of four has its turn":   {[]*server{used, used, used, inTurn}, 0.25},
		"it has not been dropped":    {[]*server{used, {hasTurn: true}}, 0},
		"it is out for a fault":      {[]*server{used, unready}, 0},
		"the balancer has no choice": {[]*server{unready, inTurn}, 0},
	} {
		if got := (&balancer{servers: c.servers}).divertedShare(); got != c.want {
			t.Errorf("%s: the share is %v, want %v", name, got, c.want)
		}
	}
}
