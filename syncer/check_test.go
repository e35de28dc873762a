package syncer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// A check may refuse an import until its last file is there. Then all of it is proposed.
func TestCheckOfAnImport(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "a")
	b.change = func(c *Config) {
		c.Check = func(_ context.Context, changes, refused []manifest.Change) ([]manifest.Change, string, error) {
			all := slices.Concat(refused, changes)
			committed, _ := b.node.View("t")
			if committed.Manifest.Entry("site/z").Absent() && !slices.ContainsFunc(all, func(c manifest.Change) bool { return c.Path == "site/z" }) {
				return nil, "site/z is missing", nil
			}
			return all, "", nil
		}
	}
	b.start()
	for i := range 3000 {
		b.write(fmt.Sprintf("site/page%d", i), "page")
	}
	b.write("site/z", "the last one")
	b.settle()
	b.until("all 3002 entries are committed", func() bool { // Settle does not wait for refused paths
		v, _ := b.node.View("t")
		return v.Manifest.Len() == 3002
	})
}

// Another node changes a file while the check runs. What has passed together is then not committed
// in part: the rest is checked again without it.
func TestNothingUncheckedIsCommitted(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "a")
	var passed []string
	b.change = func(c *Config) {
		c.Check = func(_ context.Context, changes, _ []manifest.Change) ([]manifest.Change, string, error) {
			if len(passed) == 0 {
				other := manifest.Change{Path: "both", New: manifest.Entry{Kind: manifest.Dir, Mode: 0o755}}
				h.commit(manifest.Changeset{ID: manifest.ChangesetID{Node: "b"}, Tree: "t", Changes: []manifest.Change{other}})
			}
			passed = append(passed, pathsOf(changes))
			return changes, "", nil
		}
	}
	b.write("both", "a file here, a directory there")
	b.write("own", "only here")
	b.start()
	b.until("the other file is committed", func() bool {
		v, _ := b.node.View("t")
		return !v.Manifest.Entry("own").Absent()
	})
	b.settle()
	if want := []string{"both own", "own"}; !slices.Equal(passed, want) {
		t.Errorf("the check has seen %q, want %q", passed, want)
	}
}

func pathsOf(changes []manifest.Change) string {
	var paths []string
	for _, c := range changes {
		paths = append(paths, string(c.Path))
	}
	slices.Sort(paths)
	return strings.Join(paths, " ")
}

// A refused edit spreads after a start if the check passes it then.
func TestRefusedEditIsCheckedAgainAfterAStart(t *testing.T) {
	t.Parallel()
	b := newBox(t, newHub(), "a")
	why := "the key is missing"
	b.change = func(c *Config) {
		why := why
		c.Check = func(_ context.Context, changes, refused []manifest.Change) ([]manifest.Change, string, error) {
			return slices.Concat(refused, changes), why, nil
		}
	}
	committed := func() int {
		b.settle()
		v, _ := b.node.View("t")
		return v.Manifest.Len()
	}
	b.start()
	b.write("site/a", "needs the key")
	if n := committed(); n != 0 {
		t.Fatalf("%d refused entries are committed", n)
	}
	b.halt()
	why = ""
	b.start()
	if n := committed(); n != 2 {
		t.Errorf("%d entries are committed, want 2", n)
	}
}
