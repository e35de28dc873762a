package release

import (
	"testing"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

func TestACanaryWaitsOnlyForANewFileThatItRunsOrIsAboutToLoad(t *testing.T) {
	const car = manifest.Path("carbonapps/new.car")
	only := []manifest.Path{car}
	awaited := artifact.Report{Summary: artifact.Summary{FirstAwaited: only}}
	cases := map[string]struct {
		report artifact.Report
		busy   []manifest.Path
		want   bool
	}{
		"it runs":                    {report: artifact.Report{Running: map[manifest.Path]string{car: "digest"}}, want: true},
		"it has yet to load it":      {report: awaited, want: true},
		"a program keeps writing it": {report: awaited, busy: only},
		"it expects no answer":       {},
	}

	for name, c := range cases {
		g := &Gate{}
		g.facts.Log.Manifest, g.facts.Log.Rollout = manifest.New(), &manifest.Rollout{}
		g.facts.Disk.Moving, g.facts.Disk.Busy = only, c.busy
		g.following.report = c.report
		if got := g.loadsUncommitted(); got != c.want {
			t.Errorf("%s: loadsUncommitted is %t, want %t", name, got, c.want)
		}
	}
}
