package overview

import (
	"testing"

	"github.com/gatesync/gatesync/node/status"
)

func TestWellSaysOnlyWhatWasSeen(t *testing.T) {
	const (
		twoCurrent = "2 nodes, all alive, with the same files: revision 5."
		oneMore    = " 1 more node has no daemon, and gets changes when resync runs there."
	)
	type members = []status.MemberStatus

	for name, c := range map[string]struct {
		others members
		want   string
	}{
		"a current daemon": {members{{Applied: 5}}, twoCurrent},
		"a daemon whose hooks run": {
			members{{Applied: 5, Loading: true}}, "2 nodes, all alive. 1 node is catching up with revision 5.",
		},
		"a run that had the files":  {members{{Applied: 5}, {Applied: 5, Loading: true, ResyncOnly: true}}, twoCurrent + oneMore},
		"a run before the revision": {members{{Applied: 5}, {Applied: 4, ResyncOnly: true}}, twoCurrent + oneMore},
		"no other daemon": {
			members{{Applied: 4, ResyncOnly: true}, {Applied: 5, ResyncOnly: true}},
			"This node has every change up to revision 5. 2 more nodes have no daemon, and get changes when resync runs there.",
		},
	} {
		got := wellText(status.Status{Revision: 5, Members: append(members{{Applied: 5}}, c.others...)})
		if got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}
