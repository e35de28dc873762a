package release

import (
	"context"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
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

// reporter is a follower whose looks return a fixed report.
type reporter struct {
	artifact.Delay
	report artifact.Report
}

func (r *reporter) Look(artifact.Facts) artifact.Report { return r.report }

func TestAnsweredAdvancesOnlyWhenTheGatewayHasNothingLeftToLoad(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		report artifact.Report
		want   manifest.Revision
	}{
		"all files are answered": {artifact.Report{}, 5},
		"a file is pending":      {artifact.Report{Summary: artifact.Summary{Pending: 1}}, 4},
		"a change has its time":  {artifact.Report{Open: time.Now()}, 4},
		"the gateway is silent":  {artifact.Report{Summary: artifact.Summary{Silent: "the gateway does not run"}}, 4},
	} {
		follower := &reporter{}
		g := New(Config{Tree: tree, Log: newLog(), Follower: follower})
		g.facts.Disk.Revision = 4
		g.look()

		g.facts.Disk.Revision = 5
		follower.report = c.report
		g.look()

		if got := g.Answered(); got != c.want {
			t.Errorf("%s: got revision %d, want %d", name, got, c.want)
		}
	}
}
