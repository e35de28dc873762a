package ready_test

import (
	"errors"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/rollout/ready"
	"github.com/gatesync/gatesync/manifest"
)

func TestVoteWaitIsBoundedAndHappensOnce(t *testing.T) {
	due := healthyFacts()
	due.VotesDue = true
	waiting, _ := ready.Decide(second(0), ready.State{}, due)
	for at, want := range map[time.Duration]int{time.Minute - 1: 1, time.Minute: 0} {
		if _, v := ready.Decide(second(0).Add(at), waiting, due); len(v.Unready) != want {
			t.Errorf("after %s: %q", at, v.Unready)
		}
	}
	served, _ := ready.Decide(second(1), waiting, healthyFacts())
	if _, v := ready.Decide(second(2), served, due); len(v.Unready) > 0 {
		t.Errorf("a node that was ready waits again: %q", v.Unready)
	}
}

func TestDecide(t *testing.T) {
	noContent := func(f *ready.Facts) {
		f.Trees[0] = ready.Tree{Name: "server", Applied: 5, Lacks: true, Stays: true, OwnFault: true, Behind: time.Hour}
	}
	broken := func(f *ready.Facts) { f.Trees[0].BrokenSince = second(1) }
	for name, c := range map[string]struct {
		change func(*ready.Facts)
		other  manifest.Revision // of a gateway that is ready, or 0
		ready  bool
	}{
		"another gateway has the content": {noContent, 6, false},
		"no gateway has the content":      {noContent, 5, true},
		"the content died with the voter": {noContent, 0, true},
		"broken beside a healthy gateway": {broken, 5, false},
		"broken alone":                    {broken, 0, true},
		"a survivor awaits no vote":       {func(f *ready.Facts) { f.AloneInPair, f.VotesDue = true, true }, 0, true},
		"empty beside another cluster":    {func(f *ready.Facts) { f.EmptyBesideAnother = true }, 0, false},
		"a diverged node is no last resort": {func(f *ready.Facts) {
			f.AloneInPair, f.Diverged, f.Trees[0].Missing = true, errors.New("old log"), 3
		}, 0, false},
	} {
		f := healthyFacts()
		if c.change(&f); c.other > 0 && f.ComparesGateways() {
			f.Gateways = gateway(0, 9)
			f.Gateways[0].Applied = map[string]manifest.Revision{"server": c.other}
		}
		if _, v := ready.Decide(second(10), ready.State{}, f); (len(v.Unready) == 0) != c.ready {
			t.Errorf("%s: %q", name, v.Unready)
		}
	}
}
