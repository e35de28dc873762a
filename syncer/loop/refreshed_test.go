package loop

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestOnlyARefreshedFileLosesWithoutASavedCopy(t *testing.T) {
	for p, wantsCopy := range map[manifest.Path]bool{"shop.pem.ocsp": false, "shop.pem": true} {
		refreshed, err := manifest.NewIgnore("", []string{"*.ocsp"})
		if err != nil {
			t.Fatal(err)
		}
		a := newAuthor("haproxy", 0)
		a.loop.cfg.Refreshed = refreshed
		a.receive(a.put(p))

		var steps []Step
		a.begun = func(e Apply) { steps = append(steps, e.Steps...) }
		a.text = map[manifest.Path]string{p: "of the other node"}
		theirs := a.put(p)
		a.text[p] = "of this node"
		a.loop.hint(p)
		a.receive(theirs)

		if len(steps) != 1 || (steps[0].Aside != nil) != wantsCopy {
			t.Errorf("%s: the steps are %+v, want one that saves a copy: %t", p, steps, wantsCopy)
		}
	}
}
