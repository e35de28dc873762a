package trees

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/gatesync/gatesync/manifest"
)

// The oracle remembers every revision. The tracker may report up to lagGrain more. It may report
// less only after thousands of revisions, which this test does not reach.
func TestLagAgainstOracle(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var l lagTracker
		now := time.Unix(1000, 0)
		seen := map[manifest.Revision]time.Time{}
		rev, applied := manifest.Revision(0), manifest.Revision(0)
		for range rapid.IntRange(1, 60).Draw(rt, "steps") {
			now = now.Add(time.Duration(rapid.IntRange(0, 200).Draw(rt, "ms")) * time.Millisecond)
			for next := rev + manifest.Revision(rapid.IntRange(0, 3).Draw(rt, "commits")); rev < next; {
				rev++
				seen[rev] = now
			}
			l.see(rev, now)
			applied = manifest.Revision(rapid.Uint64Range(uint64(applied), uint64(rev)).Draw(rt, "applied"))
			want := time.Duration(0)
			if at, behind := seen[applied+1]; behind {
				want = now.Sub(at)
			}
			got := l.lag(applied, now)
			if (got == 0) != (want == 0) && want > lagGrain || got < want || got > want+lagGrain {
				rt.Fatalf("applied %d of %d: lag %s, want %s", applied, rev, got, want)
			}
		}
	})
}
