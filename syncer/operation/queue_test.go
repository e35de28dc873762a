package operation

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAFailoverOutranksEverything(t *testing.T) {
	for first := range kinds {
		if v := Decide(first, Failover); first != Failover && first != Closed && v != Runs && v != Cancels {
			t.Errorf("%q keeps a failover from running", first)
		}
	}
}

// With any requests in any states, an operation that closes the tree runs alone, and no request waits for nothing.
func TestQueueExcludesAndNeverStalls(t *testing.T) {
	closes := func(k Kind) bool { return k == Reconfigure || k == Remove || k == Move || k.Urgent() }
	for seed := range uint64(500) {
		rng, q, running := rand.New(rand.NewPCG(seed, 0)), Queue{}, map[ID]Kind{}
		for range 60 {
			if len(q.requests) == 0 || rng.IntN(5) < 3 {
				q.Add(Kind(rng.IntN(int(Requests))))
			} else {
				id := q.requests[rng.IntN(len(q.requests))].id
				q.End(id)
				delete(running, id)
			}
			for _, d := range q.Next(Idle + Kind(rng.IntN(int(kinds-Idle)))) {
				if d.Treatment == Runs {
					running[d.ID] = d.Kind
				}
			}
			now := slices.Collect(maps.Values(running))
			if len(now) > 1 && slices.ContainsFunc(now, closes) || len(now) == 0 && len(q.requests) > 0 {
				t.Fatalf("seed %d: %q run, of %+v", seed, now, q.requests)
			}
		}
	}
}
