package report

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestChangedSinceCountsOnlyWhatARevertWouldOverwrite(t *testing.T) {
	link := func(to string) manifest.Entry { return manifest.Entry{Kind: manifest.Symlink, Target: to} }
	commit := func(rev manifest.Revision, p manifest.Path, from, to string) manifest.Commit {
		return manifest.Commit{Revision: rev, Changes: []manifest.Committed{{Path: p, Old: manifest.Node{Entry: link(from)}, New: link(to)}}}
	}
	for name, c := range map[string]struct {
		later manifest.Commit
		want  bool
	}{
		"another path":  {commit(6, "b", "one", "two"), false},
		"undone":        {commit(6, "a", "worse", "good"), false},
		"changed again": {commit(6, "a", "worse", "other"), true},
	} {
		if got := changedSince([]manifest.Commit{commit(4, "a", "good", "bad"), commit(5, "a", "bad", "worse"), c.later}, 5); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
