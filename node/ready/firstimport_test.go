package ready

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestJoinerIsReadyWhenItHasWrittenTheCorrectedImport(t *testing.T) {
	now := time.Unix(1000, 0)
	h := NewHistory(now)
	for _, step := range []struct {
		name, holder    string
		applied, newest manifest.Revision
		ready           bool
	}{
		{"the import is held", "gw1", 0, 0, false},
		{"it is committed", "", 0, 2, false},
		{"a part is written", "", 1, 2, false},
		{"all is written", "", 2, 2, true},
		{"an ordinary edit is on its way", "", 2, 3, true},
	} {
		now = now.Add(time.Second)
		h.Told(step.newest, now)
		tree := h.Tree(Tree{Name: "server", ImportHeldOn: step.holder}, step.applied, step.newest, now)
		if why := tree.reason(time.Minute, time.Minute); (why == "") != step.ready {
			t.Errorf("%s: ready should be %v, and the reason is %q", step.name, step.ready, why)
		}
	}
}
