package loop

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestApprovedRootThatIsScannedBeforeTheFirstView(t *testing.T) {
	for want, gone := range map[Guard][]manifest.Path{GuardMassDelete: {"a.xml"}, "": nil} {
		b := newBulk(State{SameBoot: true})
		first := b.created("a.xml")
		b.gone = gone
		b.sent = func(p Propose) { t.Errorf("proposed %v", p.Changes) }
		b.run(RootLost{Why: "no marker"}, Ruling{Verb: Approve}, RootBack{Fresh: true}, Scanned{}, Committed{View: first.View, Jump: true})
		b.pass(time.Minute)
		if got := b.loop.notes.at("a.xml").Guard; got != want {
			t.Errorf("without %q the guard is %q, want %q", gone, got, want)
		}
	}
}
