package release

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestTreesFollowEachOtherWithoutDeadlock(t *testing.T) {
	by := func(node string, revisions ...manifest.Revision) (all []manifest.Commit) {
		for _, rev := range revisions {
			all = append(all, manifest.Commit{Revision: rev, ID: manifest.ChangesetID{Node: node}, Origin: manifest.Origin{Kind: manifest.FromTree}})
		}
		return all
	}
	for name, c := range map[string]struct {
		site, certs          []manifest.Commit
		siteWaits, certsWait bool
	}{
		"alone":             {by("a", 1), nil, false, false},
		"certificate first": {by("a", 2), by("a", 1), true, false},
		"site first":        {by("a", 1), by("a", 2), false, true},
		"alternating":       {by("a", 1, 3), by("a", 2, 4), true, false},
		"own edit":          {by("me", 2), by("a", 1), false, false},
		"take-back":         {[]manifest.Commit{{Revision: 3, TakesBack: 1}}, by("a", 2), false, false},
	} {
		site, certs := mustFollow("me", true, c.site, c.certs), mustFollow("me", false, c.certs, c.site)
		if site != c.siteWaits || certs != c.certsWait {
			t.Errorf("%s: the site waits: %v, the certificates: %v", name, site, certs)
		}
	}
}

func TestRolloutsWaitOnlyForOlderOnes(t *testing.T) {
	triedBy := func(node string, rev manifest.Revision) manifest.View {
		nodes := []manifest.ReleasedNode{{Node: node, UpTo: rev}}
		return manifest.View{Revision: 9, Rollout: &manifest.Rollout{Base: rev - 1, Newest: rev, Nodes: nodes}}
	}
	older, newer := triedBy("a", 3), triedBy("b", 5)
	if a, b := awaitedUpTo("a", older, newer), awaitedUpTo("b", newer, older); a != 4 || b != 9 {
		t.Errorf("the older one waits up to %d, the newer one up to %d", a, b)
	}
	older.Rollout.State = manifest.RolloutPaused
	if got := awaitedUpTo("b", newer, older); got != 2 {
		t.Errorf("it waits up to %d for a paused rollout", got)
	}
}
