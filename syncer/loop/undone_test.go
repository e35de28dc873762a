package loop

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// An edit on a node that never had what a rollout took back is no conflict. The author of what was
// taken back may have a part of it on its disk.
func TestUndone(t *testing.T) {
	for name, c := range map[string]struct {
		ancestor manifest.Revision
		chain    []pathRevision
		want     bool
	}{
		"nothing came":                 {5, nil, false},
		"taken back":                   {5, []pathRevision{{revision: 7}, {revision: 8}, {revision: 9, back: 7}}, true},
		"the leader took it back":      {5, []pathRevision{{revision: 7}, {revision: 9, back: 7, self: true}}, true},
		"this disk had it":             {7, []pathRevision{{revision: 9, back: 7}}, false},
		"this node had proposed it":    {5, []pathRevision{{revision: 7, self: true}, {revision: 9, back: 7}}, false},
		"an earlier one stays":         {5, []pathRevision{{revision: 6}, {revision: 7}, {revision: 9, back: 7}}, false},
		"a later one came":             {5, []pathRevision{{revision: 7}, {revision: 9, back: 7}, {revision: 10}}, false},
		"an ordinary change came back": {5, []pathRevision{{revision: 7}, {revision: 9}}, false},
	} {
		w := &work{}
		w.news.chain = c.chain
		if got := w.undone(Ancestor{Revision: c.ancestor}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
