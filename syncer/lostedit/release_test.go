package lostedit

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestAReleaseHasOnlyWhatACommandHasCommitted(t *testing.T) {
	released := manifest.Entry{Kind: manifest.File, Digest: manifest.Digest{1}}
	other := manifest.Entry{Kind: manifest.File, Digest: manifest.Digest{2}}

	byHand := manifest.Commit{Changes: []manifest.Committed{{Path: "a", New: released}}}
	byCommand := byHand
	byCommand.Origin.Kind = manifest.FromAPI

	for name, c := range map[string]struct {
		commit manifest.Commit
		edit   Edit
		want   bool
	}{
		"its own file":          {byCommand, Edit{Path: "a", Entry: released}, true},
		"a later edit of it":    {byCommand, Edit{Path: "a", Entry: other}, false},
		"a deletion of another": {byCommand, Edit{Path: "b"}, false},
		"a hand edit":           {byHand, Edit{Path: "a", Entry: released}, false},
	} {
		if got := ReleaseIn(c.commit).Has(c.edit); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
