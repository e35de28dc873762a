package repair

import (
	"fmt"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestRestHasItsDeletionsAndNoLaterOnes(t *testing.T) {
	t.Parallel()
	for _, n := range []int{1, 3 * maxListed} {
		var left []manifest.Change
		for i := range n {
			left = append(left, manifest.Change{Path: manifest.Path(fmt.Sprint("f", i)), Expect: 3})
		}
		r := RestOf(left)
		if n == 1 && r.Has(manifest.Change{Path: "other", Expect: 3}) {
			t.Error("the rest has an unrelated deletion")
		}
		for _, c := range left {
			if !r.Has(c) || r.Has(manifest.Change{Path: c.Path, Expect: 4}) {
				t.Fatalf("a rest of %d changes is wrong about %s", n, c.Path)
			}
		}
	}
}
