package machine

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestAuthorsTakeTurns(t *testing.T) {
	m := withRollouts(t)
	mustCommit(t, m, changeset(1, manifest.PerPath, write("a", 0, file("old"))))
	for i, node := range []string{"n-1", "n-2", "n-3"} {
		c := rolled(node, 2, write("a", manifest.Revision(i+1), file(node)))
		c.Rollout = &manifest.RolloutRules{Canary: 1, AuthorFirst: true}
		mustCommit(t, m, c)
	}
	decide := func(action RolloutAction, upTo uint64, nodes ...string) {
		c := steer(action, nodes...)
		c.GetSteerRollout().UpTo = upTo
		mustDo(t, m, c)
		m = restored(t, snapshotOf(t, m))
	}
	wantReleased(t, m, 2, 1, 1)
	decide(RolloutPass, 2)
	decide(RolloutRelease, 3, "n-2")
	wantReleased(t, m, 2, 3, 2)
	decide(RolloutPass, 3)
	decide(RolloutRelease, 99, "n-3")
	wantReleased(t, m, 3, 3, 4)
	decide(RolloutPass, 4)
	wantReleased(t, m, 4, 4, 4)
}
