package tree

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestCatchUp(t *testing.T) {
	t.Parallel()
	type moment struct {
		after        time.Duration
		read, stays  bool
		newest, view manifest.Revision
		outdated     bool
	}
	for name, moments := range map[string][]moment{
		"no leader":       {{newest: 5, view: 5, outdated: true}, {after: catchUpTimeout, newest: 5, view: 5}},
		"a leader":        {{newest: 5, view: 5, outdated: true}, {read: true, newest: 9, view: 9}},
		"a slow check":    {{newest: 5, view: 5, outdated: true}, {read: true, newest: 9, view: 5, outdated: true}},
		"further commits": {{read: true, newest: 9, view: 5, outdated: true}, {read: true, newest: 12, view: 9}},
		"a pinned tree":   {{stays: true, newest: 5, view: 5, outdated: true}, {read: true, stays: true, newest: 9, view: 5}},
	} {
		var at moment
		start := time.Unix(1, 0)
		c := catchUp{
			deadline: start.Add(catchUpTimeout),
			now:      func() time.Time { return start.Add(at.after) },
			newest:   func() (manifest.Revision, bool) { return at.newest, at.read },
			stays:    func() bool { return at.stays },
		}
		for _, at = range moments {
			if got := c.outdated(at.view); got != at.outdated {
				t.Errorf("%s: outdated is %t at %+v", name, got, at)
			}
		}
	}
}
