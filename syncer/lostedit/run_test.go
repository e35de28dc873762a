package lostedit

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestARunNamesEachLossOnce(t *testing.T) {
	const begun, diskHad = 2 * int64(MaxAge), 7
	committed := manifest.Entry{Kind: manifest.File, Size: 1}
	for name, c := range map[string]struct {
		edit           Edit
		alone, besides bool // it is named without a daemon, and beside one
	}{
		"a deletion of this run":     {Edit{Time: begun + 1}, true, true},
		"one of an interrupted run":  {Edit{Time: begun - 1}, true, false},
		"one that a run has named":   {Edit{Time: begun - 1, Mentioned: true}, false, false},
		"one of last week":           {Edit{Time: 1}, false, false},
		"one that was repaired":      {Edit{Time: begun + 1, Closed: 1}, false, false},
		"one that has won since":     {Edit{Time: begun + 1, Entry: committed}, false, false},
		"the same edit elsewhere":    {Edit{Time: begun + 1, Kind: Duplicate}, false, false},
		"a take-back that arrives":   {Edit{Time: 1, Kind: TakenBack, By: diskHad + 1}, true, true},
		"a take-back that was there": {Edit{Time: begun - 1, Kind: TakenBack, By: diskHad}, false, false},
	} {
		for ownsNode, want := range map[bool]bool{true: c.alone, false: c.besides} {
			if got := (Run{Begun: begun, OwnsNode: ownsNode}).Names(c.edit, committed, diskHad); got != want {
				t.Errorf("%s, owning the node %t: named is %t", name, ownsNode, got)
			}
		}
	}
}
