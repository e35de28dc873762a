package takeback

import (
	"testing"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

func TestOnlyAFaultOfThePresentFileIsARefusal(t *testing.T) {
	commits, newest := releaseOf("old.car", "a -old.car new.car; a new.car")
	outageOf := func(c manifest.Commit) artifact.Summary {
		digest := c.Changes[len(c.Changes)-1].New.Digest.String()
		return artifact.Summary{Outages: []artifact.Outage{{Path: "new.car", Digest: digest, Earlier: "old.car"}}}
	}
	says := func(it artifact.Item) artifact.Summary {
		it.Path = "new.car"
		return artifact.Summary{Items: []artifact.Item{it}}
	}

	for name, c := range map[string]struct {
		said artifact.Summary
		want bool
	}{
		"an outage":                       {outageOf(commits[1]), true},
		"an outage by the version before": {outageOf(commits[0]), false},
		"a refusal":                       {says(artifact.Item{State: artifact.Refused, Revision: 3}), true},
		"a refusal of the version before": {says(artifact.Item{State: artifact.Refused, Revision: 2}), false},
		"a refusal as a duplicate":        {says(artifact.Item{State: artifact.Refused, Revision: 3, Blameless: true}), false},
		"no answer yet":                   {says(artifact.Item{State: artifact.Pending, Revision: 3}), false},
	} {
		if got := Refusals([]artifact.Summary{c.said}, newest); (len(got) == 1) != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestOnlyAnEarlierCopyMayBeReplaced(t *testing.T) {
	const writtenAt = 100
	for name, c := range map[string]struct {
		commit              string
		committed, modified int64
		want                bool
	}{
		"a copy":                      {"a new.car", 99, 98, true},
		"a copy that was held up":     {"a new.car", 101, 99, true},
		"a later copy":                {"a new.car", 102, 101, false},
		"a later copy without a time": {"a new.car", 102, 0, false},
		"a release":                   {"a! new.car", 99, 98, false},
		"a save":                      {"a new.car*", 99, 98, false},
	} {
		commits, _ := releaseOf("", c.commit)
		commits[0].Time = c.committed
		r := Refusal{Path: "new.car", File: manifest.Node{Entry: manifest.Entry{MTime: c.modified}}}
		if got := r.WasCopiedBefore(commits[0], writtenAt); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
