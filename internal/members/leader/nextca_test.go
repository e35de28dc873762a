package leader

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/raftstore/machine"
)

func TestNextCA(t *testing.T) {
	idle := machine.Authorities{Signing: machine.Authority{Fingerprint: "old"}}
	incoming := machine.Authorities{
		Signing: machine.Authority{Fingerprint: "old"}, Incoming: true,
		Also: &machine.Authority{Fingerprint: "new", Cross: []byte("word")},
	}
	unbridged := incoming
	unbridged.Also = &machine.Authority{Fingerprint: "new"}
	outgoing := machine.Authorities{
		Signing: machine.Authority{Fingerprint: "new", Cross: []byte("word")},
		Also:    &machine.Authority{Fingerprint: "old"},
	}
	m := func(name, trusts, issuer string) CAMember {
		return CAMember{Name: name, Alive: true, Trusts: strings.Fields(trusts), Issuer: issuer}
	}
	down := func(m CAMember) CAMember { m.Alive = false; return m }
	for name, c := range map[string]struct {
		a           machine.Authorities
		members     []CAMember
		step        caStep
		waits, dead string
	}{
		"nothing to do":          {idle, []CAMember{m("a", "old", "old")}, caNothing, "", ""},
		"nobody known":           {incoming, nil, caNothing, "", ""},
		"one has not heard":      {incoming, []CAMember{m("a", "old new", "old"), m("b", "old", "old")}, caNothing, "b", ""},
		"one has said nothing":   {incoming, []CAMember{m("a", "old new", "old"), m("b", "", "")}, caNothing, "b", ""},
		"all trust it":           {incoming, []CAMember{m("a", "old new", "old"), m("b", "old new", "old")}, caUse, "", ""},
		"the dead come back":     {incoming, []CAMember{m("a", "old new", "old"), down(m("b", "old", "old"))}, caUse, "", "b"},
		"dead, and no way back":  {unbridged, []CAMember{m("a", "old new", "old"), down(m("b", "old", "old"))}, caNothing, "", "b"},
		"dead, but it had heard": {unbridged, []CAMember{m("a", "old new", "old"), down(m("b", "old new", "old"))}, caUse, "", ""},
		"one has not renewed":    {outgoing, []CAMember{m("a", "new old", "new"), m("b", "new old", "old")}, caNothing, "b", ""},
		"a dead one has not":     {outgoing, []CAMember{m("a", "new old", "new"), down(m("b", "old", "old"))}, caNothing, "", "b"},
		"a dead one had":         {outgoing, []CAMember{m("a", "new old", "new"), down(m("b", "new old", "new"))}, caDrop, "", ""},
		"all have renewed":       {outgoing, []CAMember{m("a", "new old", "new"), m("b", "new old", "new")}, caDrop, "", ""},
	} {
		step, waits, dead := NextCAStep(c.a, c.members)
		if step != c.step || strings.Join(waits, " ") != c.waits || c.step != caUse && strings.Join(dead, " ") != c.dead {
			t.Errorf("%s: step %d, waits for %v, down %v; want %d, %q, %q", name, step, waits, dead, c.step, c.waits, c.dead)
		}
	}
}
