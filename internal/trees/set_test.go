package trees

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/config"
)

// A command that comes right after the start waits for the trees. Later it says at once which
// one is not open.
func TestReadyWaitsAfterTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSet([]string{"a", "b"}, nil)
		go func() {
			time.Sleep(time.Second)
			s.Add(&Tree{Config: config.Tree{Name: "a"}})
		}()
		open, missing := s.Ready(t.Context(), nil)
		if len(open) != 1 || missing == nil || missing.Error() != "tree b is not open yet: `gatesync status` says why" ||
			time.Since(s.begun) != openTimeout {
			t.Errorf("after %s: %d trees, missing: %v", time.Since(s.begun), len(open), missing)
		}
		if open, missing = s.Ready(t.Context(), []string{"a"}); len(open) != 1 || missing != nil {
			t.Errorf("%d trees, missing: %v", len(open), missing)
		}
		if _, missing = s.Ready(t.Context(), []string{"c"}); missing == nil || !strings.Contains(missing.Error(), `no tree "c"`) {
			t.Errorf("a tree that is in no settings: %v", missing)
		}
		if time.Since(s.begun) != openTimeout {
			t.Errorf("it waited again, until %s", time.Since(s.begun))
		}
		s.Add(&Tree{Config: config.Tree{Name: "b"}})
		ended, end := context.WithCancel(t.Context())
		end()
		if open, missing = s.Ready(ended, nil); len(open) != 2 || missing != nil {
			t.Errorf("%d trees, missing: %v", len(open), missing)
		}
	})
}

// A member that has just started counts for a rollout although its trees are not open yet.
func TestStatesNameWhatIsAboutToOpen(t *testing.T) {
	s := NewSet([]string{"a"}, nil)
	if all := s.States(); len(all) != 1 || all[0].GetName() != "a" || !all[0].GetUnfit() || !all[0].GetHealth().GetBusy() {
		t.Errorf("at the start: %v", all)
	}
	s.begun = time.Now().Add(-openTimeout)
	if all := s.States(); len(all) != 0 {
		t.Errorf("after a tree could not be opened: %v", all)
	}
}
