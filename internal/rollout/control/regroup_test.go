package control

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestAMovedTurnIsRegroupedOnlyIfItsAuthorKeepsItsFiles(t *testing.T) {
	edit := func(node string, rev manifest.Revision) manifest.Commit {
		return manifest.Commit{Revision: rev, ID: manifest.ChangesetID{Node: node}, Origin: manifest.Origin{Kind: manifest.FromTree}}
	}
	published := edit("author", 2)
	published.Origin.Kind = manifest.FromAPI

	for name, c := range map[string]struct {
		commits []manifest.Commit
		strands bool
	}{
		"a command":          {[]manifest.Commit{published, edit("third", 3)}, false},
		"its only edit":      {[]manifest.Commit{edit("author", 2), edit("third", 3)}, true},
		"another edit waits": {[]manifest.Commit{edit("author", 2), edit("author", 3)}, false},
	} {
		moved := &trial{commits: append(c.commits, edit("substitute", 4))}
		if got := moved.strandsAuthor(manifest.ReleasedNode{Node: "substitute", UpTo: 2}); got != c.strands {
			t.Errorf("%s: the author is stranded: %t", name, got)
		}
	}
}
