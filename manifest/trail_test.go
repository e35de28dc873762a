package manifest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestDiffOfClonesEqualsTheWalk(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	all, short := []*Manifest{New(), New()}, 0
	for range 2000 {
		a, b := all[rng.IntN(len(all))], all[rng.IntN(len(all))]
		for range []int{0, 1, 3, 200}[rng.IntN(4)] {
			if p := Path(fmt.Sprint(rng.IntN(50))); rng.IntN(3) == 0 {
				a.Delete(p)
			} else {
				a.Set(p, Node{Revision: Revision(rng.IntN(3))})
			}
		}
		var got, want []string
		Diff(a, b, func(p Path, was, is Node) { got = append(got, fmt.Sprint(p, was.Revision, is.Revision)) })
		diffAll(a, b, func(p Path, was, is Node) { want = append(want, fmt.Sprint(p, was.Revision, is.Revision)) })
		if !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
		if _, related := writtenSinceClone(a, b); related {
			short++
		}
		all = append(all[max(0, len(all)-4):], a.Clone())
	}
	if short < 200 || short > 1900 {
		t.Errorf("%d of 2000 comparisons used the trails, so one way is hardly tested", short)
	}
}
