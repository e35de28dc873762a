package tree

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestAnOwnRefreshCoversOneRoundOfTheOtherJobs(t *testing.T) {
	const answer = "shop.pem.ocsp"
	for name, c := range map[string]struct {
		authors []string // from revision 5 on, which this machine's write has lost against
		want    bool
	}{
		"the same round":       {[]string{"gw1"}, true},
		"the next round":       {[]string{"gw1", "gw1", "gw2"}, true},
		"the job has stopped":  {[]string{"gw1", "gw1", "gw1"}, false},
		"a command":            {[]string{"gw1", "command"}, false},
		"the history is empty": {nil, false},
	} {
		var commits []manifest.Commit
		for i, author := range c.authors {
			commit := manifest.Commit{
				Revision: manifest.Revision(5 + i), ID: manifest.ChangesetID{Node: author},
				Origin: manifest.Origin{Kind: manifest.FromTree}, Changes: []manifest.Committed{{Path: answer}},
			}
			if author == "command" {
				commit.Origin.Kind = manifest.FromAPI
			}
			commits = append(commits, commit)
		}

		if got := (ownRefresh{first: 4, last: 5}).covers(answer, commits); got != c.want {
			t.Errorf("%s: the reload is skipped: %t, want %t", name, got, c.want)
		}
	}
}
