package fate

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestOnlyWritesMakeARegroupedFileBusy(t *testing.T) {
	write := func(rev manifest.Revision, p manifest.Path) manifest.Commit {
		c := manifest.Commit{Revision: rev, Changes: make([]manifest.Committed, 1)}
		c.ID.Node, c.Changes[0].Path, c.Changes[0].New.Kind = "a", p, manifest.File
		return c
	}
	for saves, blamed := range map[manifest.Revision]manifest.Revision{1: 6, 2: 6, maxSaves: 7} {
		f := Failure{Node: "a", UpTo: 7, Since: 1}
		for rev := range saves {
			f.Before = append(f.Before, write(rev+1, "first"))
		}
		regroup, retry := write(5, "first"), write(6, "first")
		regroup.TakesBack, retry.Retry = 1, manifest.Retry{Of: 5, Kept: true}
		f.Before = append(f.Before, regroup)
		back := []manifest.Change{{Path: "first", Expect: 6}, {Path: "later", Expect: 7}}
		if v := Judge(f, []manifest.Commit{retry, write(7, "later")}, back); v.Blamed != blamed {
			t.Errorf("after %d saves, revision %d is blamed; want %d", saves, v.Blamed, blamed)
		}
	}
}
