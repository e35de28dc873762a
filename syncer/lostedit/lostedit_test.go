package lostedit

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestJudge(t *testing.T) {
	const begun = 2 * int64(MaxAge)
	file, dir := []manifest.Path{"d/a"}, []manifest.Path{"d"}
	for name, c := range map[string]struct {
		edit         Edit
		command      Command
		shows, fails bool
	}{
		"a conflict meanwhile":        {Edit{Time: 1}, Command{}, true, true},
		"an earlier conflict":         {Edit{Time: -1}, Command{}, true, false},
		"a mentioned one":             {Edit{Time: -1, Mentioned: true}, Command{}, false, false},
		"a mentioned one by name":     {Edit{Time: -1, Mentioned: true}, Command{Paths: dir}, true, true},
		"another path":                {Edit{}, Command{Paths: []manifest.Path{"b"}}, false, false},
		"reported before":             {Edit{Time: -2, Closed: begun - 1}, Command{Paths: file}, false, false},
		"reported by a parallel wait": {Edit{Kind: TakenBack, Time: -1, Mentioned: true, Closed: begun + 1}, Command{}, true, true},
		"an earlier take-back":        {Edit{Kind: TakenBack, Time: -1}, Command{}, true, true},
		"one before a good edit":      {Edit{Kind: TakenBack, Time: -1, Followed: true}, Command{}, true, false},
		"that of an artifact":         {Edit{Kind: TakenBack, Time: -1}, Command{EachPath: true}, true, true},
		"a corrected artifact":        {Edit{Kind: TakenBack, Time: -1, Followed: true}, Command{EachPath: true}, true, false},
		"an artifact's conflict":      {Edit{Time: -1}, Command{EachPath: true}, true, true},
		"its second report":           {Edit{Time: -2, Mentioned: true, Closed: begun - 1}, Command{EachPath: true}, false, false},
		"one before a lock":           {Edit{Kind: TakenBack, Time: -1}, Command{OnlyNew: true}, false, false},
		"an ancient one":              {Edit{Kind: TakenBack, Time: -begun}, Command{}, false, false},
		"a joiner's file":             {Edit{Kind: Found}, Command{Paths: dir}, true, false},
		"a joiner's file by name":     {Edit{Kind: Found}, Command{Paths: file}, true, true},
		"an outdated file":            {Edit{Kind: Duplicate}, Command{Paths: file}, false, false},
	} {
		c.edit.Path, c.edit.Time, c.command.Begun = file[0], begun+c.edit.Time, begun
		if shows, fails := c.command.Judge(c.edit, manifest.Entry{Kind: manifest.File}); shows != c.shows || fails != c.fails {
			t.Errorf("%s: shows %v, fails %v", name, shows, fails)
		}
		if shows, _ := c.command.Judge(c.edit, c.edit.Entry); shows {
			t.Errorf("%s: shown although the cluster has the edit", name)
		}
	}
}

func TestOnlyAnotherNodesCommitIsBlamedOnAnotherNode(t *testing.T) {
	const takeBack = "revision 7, which took a change back, was committed first"
	const own = "revision 7, from a command on this node, was committed first"
	for want, winner := range map[string]manifest.Commit{
		"":       {Revision: 7, ID: manifest.ChangesetID{Node: "other"}},
		takeBack: {Revision: 7, ID: manifest.ChangesetID{Node: "other"}, TakesBack: 6},
		own:      {Revision: 7, ID: manifest.ChangesetID{Node: "self"}},
	} {
		if got := (Command{Node: "self"}).OwnCause(winner); got != want {
			t.Errorf("the cause is %q, want %q", got, want)
		}
	}
}

func TestAddTakenBack(t *testing.T) {
	commit := func(rev manifest.Revision, node string, p manifest.Path) manifest.Commit {
		return manifest.Commit{Revision: rev, ID: manifest.ChangesetID{Node: node}, Changes: []manifest.Committed{{Path: p}}}
	}
	back := commit(3, "leader", "site")
	back.TakesBack = 1
	for name, c := range map[string]struct {
		node           string
		upgraded       manifest.Revision
		later          manifest.Commit
		lost, followed bool
	}{
		"the author":          {node: "a", lost: true},
		"another node":        {node: "b"},
		"before the upgrade":  {node: "a", upgraded: 3},
		"corrected":           {node: "a", later: commit(4, "a", "site")},
		"a good edit":         {node: "a", later: commit(4, "a", "other"), lost: true, followed: true},
		"another node's edit": {node: "a", later: commit(4, "b", "other"), lost: true},
		"a busy writer":       {node: "a", later: commit(4, "a", "deny"), lost: true},
	} {
		log := []manifest.Commit{commit(1, "a", "site"), commit(2, "a", "deny"), back, c.later}
		all := Trace(manifest.View{Revision: 4}, log, func(c manifest.Commit) bool { return c.TakesBack == 0 })
		edits := map[manifest.Path]Edit{}
		Command{Node: c.node, Revision: 4}.AddTakenBack(edits, all, "", c.upgraded)
		if e, lost := edits["site"]; lost != c.lost || e.Followed != c.followed {
			t.Errorf("%s: %+v", name, edits)
		}
	}
}

func TestOnlyTheNextVersionCorrectsARelease(t *testing.T) {
	release := func(rev manifest.Revision, node string, removed manifest.Path, added ...manifest.Path) manifest.Commit {
		c := manifest.Commit{Revision: rev, ID: manifest.ChangesetID{Node: node}, Changes: []manifest.Committed{{Path: removed}}}
		for _, p := range added {
			c.Changes = append(c.Changes, manifest.Committed{Path: p, New: manifest.Entry{Kind: manifest.File}})
		}
		return c
	}
	faulty := release(1, "a", "shop1", "shop2")

	for name, c := range map[string]struct {
		lost, later manifest.Commit
		isCorrected bool
	}{
		"the next version":          {faulty, release(3, "a", "shop1", "shop3"), true},
		"another application":       {faulty, release(3, "a", "pay1", "pay2"), false},
		"only a removal":            {faulty, release(3, "a", "shop1"), false},
		"another node's release":    {faulty, release(3, "b", "shop1", "shop3"), false},
		"it has lost a new CAR too": {release(1, "a", "shop1", "shop2", "mail1"), release(3, "a", "shop1", "shop3", "pay1"), false},
	} {
		back := release(2, "leader", "shop2", "shop1")
		back.TakesBack = 1
		log := []manifest.Commit{c.lost, back, c.later}
		all := Trace(manifest.View{Revision: 3}, log, func(c manifest.Commit) bool { return c.TakesBack == 0 })

		edits := map[manifest.Path]Edit{}
		Command{Node: "a", Revision: 3, EachPath: true}.AddTakenBack(edits, all, "", 0)
		if e, isLost := edits["shop2"]; !isLost || e.Followed != c.isCorrected {
			t.Errorf("%s: %+v", name, edits)
		}
	}
}
