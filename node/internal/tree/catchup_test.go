package tree

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// The node's own log ends at revision 5.
func TestCatchUp(t *testing.T) {
	t.Parallel()
	type moment struct {
		after                  time.Duration
		read                   bool
		newest, upcoming, view manifest.Revision
		outdated               bool
	}
	unread := moment{newest: 5, upcoming: 5, view: 5, outdated: true}
	checking := moment{after: leaderTimeout, read: true, newest: 9, upcoming: 9, view: 5, outdated: true}
	for name, moments := range map[string][]moment{
		"no leader":          {unread, {after: leaderTimeout, newest: 5, upcoming: 5, view: 5}},
		"a leader":           {unread, {read: true, newest: 9, upcoming: 9, view: 9}},
		"a check that hangs": {unread, checking, {after: catchUpTimeout, read: true, newest: 9, upcoming: 9, view: 5}},
		"a check that fails": {checking, {after: leaderTimeout, read: true, newest: 9, view: 5}},
		"further commits":    {checking, {after: leaderTimeout, read: true, newest: 12, upcoming: 12, view: 9}},
		"a pinned tree":      {unread, {read: true, newest: 9, upcoming: 5, view: 5}},
		"a rollout":          {{read: true, newest: 9, upcoming: 8, view: 5, outdated: true}, {read: true, newest: 9, upcoming: 8, view: 8}},
	} {
		c := catchUp{begun: time.Unix(1, 0)}
		for _, at := range moments {
			facts := catchUpFacts{now: c.begun.Add(at.after), logRead: at.read, newest: at.newest, upcoming: at.upcoming}
			if got := c.outdated(at.view, facts); got != at.outdated {
				t.Errorf("%s: outdated is %t at %+v", name, got, at)
			}
		}
	}
}
