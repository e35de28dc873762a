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

func TestJoinerIsReadyOnlyAfterARunningImport(t *testing.T) {
	a := newArriving()
	a.tree.ImportRunsOn = "gw1"
	if a.readyAfter(60) {
		t.Error("it is ready with the first batches")
	}

	a.tree.ImportRunsOn, a.Newest = "", 12
	if a.readyAfter(20) {
		t.Error("it is ready without the last batches")
	}

	a.tree.Status.Applied, a.tree.Loaded = 12, 12
	if !a.readyAfter(1) {
		t.Error("it is not ready with the whole import")
	}

	a.tree.ImportRunsOn, a.Newest = "gw1", 13
	if !a.readyAfter(1) {
		t.Error("a later import has taken a serving node out")
	}
}
