package trees

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestWhatWaitsForAnOperator(t *testing.T) {
	for _, c := range []struct {
		status loop.Status
		paths  int
		what   string
	}{
		{loop.Status{}, 0, ""},
		{loop.Status{RootLost: "no marker"}, 1, "its directory cannot be used (no marker)"},
		{loop.Status{Noted: map[loop.Guard][]manifest.Path{
			loop.GuardMassDelete: {"d/a", "d/b"}, loop.GuardUnfit: {"pipe"}, loop.GuardUnread: {""},
			loop.GuardLeft: {"left"}, loop.GuardJoiner: {"own"}, loop.GuardWrite: {"edit"},
		}}, 4, `2 paths (mass-delete), including "d/a"; "own" (joiner)`},
	} {
		if paths, what := Waiting(c.status); paths != c.paths || what != c.what {
			t.Errorf("%d %q, want %d %q", paths, what, c.paths, c.what)
		}
	}
}
