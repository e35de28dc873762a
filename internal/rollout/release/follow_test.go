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
		report     artifact.Report
		held, want manifest.Revision
	}{
		"all files are answered": {want: 5},
		"a file is pending":      {report: artifact.Report{Summary: artifact.Summary{Pending: 1}}, want: 4},
		"a change has its time":  {report: artifact.Report{Open: time.Now()}, want: 4},
		"the gateway is silent":  {report: artifact.Report{Summary: artifact.Summary{Silent: "the gateway does not run"}}, want: 4},
		"a guard holds a change": {held: 5, want: 4},
	} {
		follower := &reporter{}
		g := New(Config{Tree: tree, Log: newLog(), Follower: follower})
		g.facts.Disk.Revision = 4
		g.look()

		g.facts.Disk.Revision = 5
		g.facts.Disk.Held = c.held
		follower.report = c.report
		g.look()

		if got := g.Answered(); got != c.want {
			t.Errorf("%s: got revision %d, want %d", name, got, c.want)
		}
	}
}
