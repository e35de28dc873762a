package control

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/rules"
)

func TestAnAbortLeavesWhatWasEditedBesideTheRelease(t *testing.T) {
	for name, c := range map[string]struct {
		rollout     manifest.Rollout
		isBystander bool
		stays       bool
	}{
		"a bystander":                 {manifest.Rollout{Newest: 2, Rules: rules.ShortRules()}, true, true},
		"an edit behind the rollout":  {manifest.Rollout{Newest: 1, Queued: 2}, false, true},
		"an edit that is part of it":  {manifest.Rollout{Newest: 2}, false, false},
		"an edit after a proven step": {manifest.Rollout{Newest: 2, Proven: 1}, false, false},
	} {
		file := manifest.Entry{Kind: manifest.File, Size: 1}
		commits := []manifest.Commit{
			{Revision: 1, Origin: manifest.Origin{Kind: manifest.FromAPI}, Changes: []manifest.Committed{{Path: "release.xml", New: file}}},
			{Revision: 2, Origin: manifest.Origin{Kind: manifest.FromTree}, Changes: []manifest.Committed{{Path: "edit.xml", New: file}}},
		}
		commits[1].IsBystander = c.isBystander
		v := manifest.View{Revision: 2, Manifest: manifest.New(), Rollout: &c.rollout}
		for _, commit := range commits {
			v.Manifest.Set(commit.Changes[0].Path, manifest.Node{Entry: file, Revision: commit.Revision})
		}

		after := AfterAbort(v, commits)
		if hasRelease, hasEdit := after.Entry("release.xml").IsLeaf(), after.Entry("edit.xml").IsLeaf(); hasRelease || hasEdit != c.stays {
			t.Errorf("%s: the release stays: %t, and the edit: %t; want false and %t", name, hasRelease, hasEdit, c.stays)
		}
	}
}
