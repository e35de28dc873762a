package leader

import (
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

func TestNextPusher(t *testing.T) {
	alive := func(id string, load int) Pusher { return Pusher{ID: cluster.NodeID(id), Alive: true, Load: load} }
	with := func(p Pusher, change func(*Pusher)) Pusher { change(&p); return p }
	dead := func(p *Pusher) { p.Alive, p.Dead = false, true }
	silent := func(p *Pusher) { p.Alive = false }
	failing := func(p *Pusher) { p.Failing = true }
	tried := func(p *Pusher) { p.Tried = true }
	for _, c := range []struct {
		what    string
		present string
		members []Pusher
		want    string
	}{
		{"nobody yet: who has the fewest", "", []Pusher{alive("a", 2), alive("b", 1), alive("c", 1)}, "b"},
		{"it goes on", "a", []Pusher{alive("a", 9), alive("b", 0)}, ""},
		{"silent for a moment: it goes on", "a", []Pusher{with(alive("a", 1), silent), alive("b", 0)}, ""},
		{"dead", "a", []Pusher{with(alive("a", 1), dead), alive("b", 3), alive("c", 2)}, "c"},
		{"no member any more", "x", []Pusher{alive("a", 1), alive("b", 0)}, "b"},
		{"dead, and nobody else", "a", []Pusher{with(alive("a", 1), dead), with(alive("b", 0), silent)}, ""},
		{"it cannot reach it, others may", "a", []Pusher{with(alive("a", 1), failing), with(alive("b", 0), tried), alive("c", 5)}, "c"},
		{"nobody can reach it: no circles", "a", []Pusher{with(alive("a", 1), failing), with(alive("b", 0), tried), with(alive("c", 0), tried)}, ""},
		{"dead, and the others failed a while ago", "a", []Pusher{with(alive("a", 1), dead), with(alive("b", 2), tried), with(alive("c", 1), tried)}, "c"},
		{"dead: rather one that did not fail", "a", []Pusher{with(alive("a", 1), dead), with(alive("b", 0), tried), alive("c", 9)}, "c"},
	} {
		got, ok := NextPusher(cluster.Target{Name: "t", Pusher: cluster.NodeID(c.present)}, c.members)
		if string(got) != c.want || ok != (c.want != "") {
			t.Errorf("%s: %q, want %q", c.what, got, c.want)
		}
	}
}
