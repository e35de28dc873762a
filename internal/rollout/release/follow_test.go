package release

import (
	"context"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
)

func TestAwaitLookWaitsOnlyForALookThatIsAboutToCome(t *testing.T) {
	t.Parallel()
	ended, cancel := context.WithCancel(t.Context()) // so a call that waits fails at once
	cancel()

	for name, c := range map[string]struct {
		sinceLook      time.Duration
		changed, waits bool
	}{
		"no change":        {time.Second, false, false},
		"a change":         {time.Second, true, true},
		"a stuck follower": {time.Minute, true, false},
	} {
		g := New(Config{Tree: tree, Log: newLog(), Follower: artifact.Delay{}})
		g.following.begun = time.Now().Add(-c.sinceLook)
		if c.changed {
			g.facts.Disk.Changes++
		}

		if err := g.AwaitLook(ended); (err != nil) != c.waits {
			t.Errorf("%s: %v", name, err)
		}
	}
}
