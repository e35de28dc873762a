package api

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

func TestEditsThatOnlyOneNodeHas(t *testing.T) {
	heldBy := func(guard loop.Guard) loop.Status {
		return loop.Status{Noted: map[loop.Guard][]manifest.Path{guard: {"a"}}}
	}
	for name, c := range map[string]struct {
		status    loop.Status
		copies    []worktree.Conflict
		displaced int
		want      string
	}{
		"a refused edit":           {status: heldBy(loop.GuardCheck), want: `1 held edit, such as "a"`},
		"an edit in write: never":  {status: heldBy(loop.GuardWrite), want: `1 held edit, such as "a"`},
		"a conflict":               {copies: []worktree.Conflict{{Path: "a"}}, want: `1 saved edit, such as "a"`},
		"an open file":             {status: loop.Status{Busy: []loop.Trouble{{Path: "a"}}}, want: `1 unread file, such as "a"`},
		"an edit that waits":       {status: loop.Status{Offering: 2}, want: "2 uncommitted edits"},
		"a displaced file":         {displaced: 1, want: "1 uncommitted edit"},
		"a joiner's file":          {status: heldBy(loop.GuardJoiner)},
		"a file of a new version":  {status: heldBy(loop.GuardVersion)},
		"a deletion of many files": {status: heldBy(loop.GuardMassDelete)},
	} {
		got := strings.Join(describeOnlyCopies(c.status, c.copies, c.displaced), "; ")
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
