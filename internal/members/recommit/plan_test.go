package recommit

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// testLog is a History of one tree. It shows no revision below oldest.
type testLog struct {
	files   *manifest.Manifest
	commits []manifest.Commit
	oldest  manifest.Revision
	rollout *manifest.Rollout
	day     int64
}

// commit adds revisions, which a semicolon separates. Each word is a change: "a=text", "-a", or "a/" for a directory.
func (l *testLog) commit(revisions string) {
	for revision := range strings.SplitSeq(revisions, ";") {
		l.day++
		changes := lists.Map(strings.Fields(revision), func(word string) manifest.Change {
			name, text, _ := strings.Cut(word, "=")
			switch {
			case strings.HasPrefix(name, "-"):
				return manifest.Change{Path: manifest.Path(name[1:])}
			case strings.HasSuffix(name, "/"):
				return manifest.Change{Path: manifest.Path(strings.TrimSuffix(name, "/")), New: manifest.Entry{Kind: manifest.Dir}}
			}
			return manifest.Change{Path: manifest.Path(name), New: fileWith(text, l.day)}
		})
		l.apply(manifest.Origin{}, changes)
	}
}

func (l *testLog) apply(origin manifest.Origin, changes []manifest.Change) {
	if len(changes) == 0 {
		return
	}

	c := manifest.Commit{Revision: l.Revision() + 1, Time: l.day, Origin: origin}
	for _, ch := range changes {
		old, _ := l.files.Get(ch.Path)
		c.Changes = append(c.Changes, manifest.Committed{Path: ch.Path, Old: old, New: ch.New})
		l.files.Delete(ch.Path)
		if !ch.New.Absent() {
			l.files.Set(ch.Path, manifest.Node{Entry: ch.New, Revision: c.Revision})
		}
	}
	l.commits = append(l.commits, c)
}

// fileWith returns a file whose digest shows its text.
func fileWith(text string, day int64) manifest.Entry {
	e := manifest.Entry{Kind: manifest.File, Size: int64(len(text)), MTime: day}
	copy(e.Digest[:], text)
	return e
}

func textOf(e manifest.Entry) string { return string(e.Digest[:e.Size]) }

func (l *testLog) Revision() manifest.Revision { return manifest.Revision(len(l.commits)) }
func (l *testLog) Oldest() manifest.Revision   { return l.oldest }

func (l *testLog) History(_ string, rev manifest.Revision, _ int) []manifest.Commit {
	return lists.Filter(l.commits, func(c manifest.Commit) bool { return c.Revision == rev && rev >= l.oldest })
}

func (l *testLog) Since(_ string, after manifest.Revision) ([]manifest.Commit, bool) {
	if after+1 < l.oldest {
		return nil, false
	}
	return slices.Clone(l.commits[after:]), true
}

func (l *testLog) View(tree string) (manifest.View, bool) {
	return manifest.View{Tree: tree, Revision: l.Revision(), Manifest: l.files, Rollout: l.rollout}, true
}

// list returns the files of the tree.
func (l *testLog) list() string {
	var words []string
	for p, n := range l.files.All {
		if n.Entry.IsLeaf() {
			words = append(words, fmt.Sprintf("%s=%s", p, textOf(n.Entry)))
		}
	}
	return strings.Join(words, " ")
}

// logWith returns a log with two shared revisions, and then some of its own from a day on.
func logWith(day int64, revisions string) *testLog {
	l := &testLog{files: manifest.New(), oldest: 1}
	l.commit("a=0 b=0; shop_1=0")
	l.day = day
	l.commit(revisions)
	return l
}

func applicationOf(p manifest.Path, _ manifest.Entry) []unit.Claim {
	application, _, _ := strings.Cut(string(p), "_")
	return []unit.Claim{unit.Claim(application)}
}

// bringBack carries out the plan for an old log, and returns its copies. No node has a content with the text "gone".
func bringBack(t *testing.T, old, present *testLog, times machine.DecisionTimes) string {
	t.Helper()
	lost := Lost{
		Tree: "t", Old: old, Present: present, Times: times,
		Has:    func(d manifest.Digest) bool { return d != fileWith("gone", 0).Digest },
		Claims: applicationOf,
	}

	plan, _ := lost.Plan()
	present.apply(Origin(), plan.Changes)
	for _, run := range plan.Returned {
		times[run.GetSubject()] = run.GetTimeNs()
	}

	lost.IsFinal = true
	final, _ := lost.Plan()
	if len(final.Changes) > 0 {
		t.Errorf("the final plan has the changes %v, want none", final.Changes)
	}
	return strings.Join(lists.Map(final.Copies, func(c Copy) string {
		if c.WasDeleted {
			return "-" + string(c.Path)
		}
		return fmt.Sprintf("%s=%s", c.Path, textOf(c.Entry))
	}), " ")
}

func TestALostRevisionReturnsWholeOrBecomesCopies(t *testing.T) {
	for _, c := range []struct{ name, lost, later, tree, copies string }{
		{"nothing was lost", "", "a=2", "a=2 b=0 shop_1=0", ""},
		{"other paths were changed since", "a=1 -b; c=1", "d=2", "a=1 c=1 d=2 shop_1=0", ""},
		{"one file was changed since", "a=1 b=1; c=1", "b=2", "a=0 b=2 c=1 shop_1=0", "a=1 b=1"},
		{"one file was copied again by hand", "a=1 b=1", "b=1", "a=1 b=1 shop_1=0", ""},
		{"a person went back to an earlier lost version", "a=1; a=2", "a=1", "a=1 b=0 shop_1=0", "a=2"},
		{"a deletion stays with its revision", "-a b=1", "b=2", "a=0 b=2 shop_1=0", "-a b=1"},
		{"a later lost revision builds on one that stays", "a=1 b=1; a=2 c=2", "b=3", "a=0 b=3 shop_1=0", "a=2 b=1 c=2"},
		{"an earlier lost revision needs no later one", "a=1; a=2 b=2", "b=3", "a=1 b=3 shop_1=0", "a=2 b=2"},

		{"the new version has not arrived", "shop_2=gone -shop_1", "", "a=0 b=0 shop_1=0", "-shop_1 shop_2=gone"},
		{"only a version in between has not arrived", "shop_2=gone -shop_1; shop_3=3 -shop_2", "", "a=0 b=0 shop_3=3", ""},
		{"only the last version has not arrived", "a=1; a=gone", "", "a=1 b=0 shop_1=0", "a=gone"},
		{"the last version that stays has not arrived", "a=1; a=gone", "a=2", "a=2 b=0 shop_1=0", "a=gone a=1"},

		{"another version was released since", "shop_2=1 -shop_1", "shop_3=2 -shop_1", "a=0 b=0 shop_3=2", "shop_2=1"},
		{"another version was added since", "shop_2=1", "shop_3=2", "a=0 b=0 shop_1=0 shop_3=2", "shop_2=1"},
		{"the application was retired since", "shop_2=1 -shop_1", "-shop_1", "a=0 b=0", "shop_2=1"},

		{"the old version was deleted afterwards", "shop_2=gone; -shop_1", "", "a=0 b=0 shop_1=0", "-shop_1 shop_2=gone"},
		{"the old version was deleted before", "-shop_1; shop_2=gone", "", "a=0 b=0 shop_1=0", "-shop_1 shop_2=gone"},
		{"the deletion of the old version stays", "shop_2=1; -shop_1 b=1", "b=2", "a=0 b=2 shop_1=0", "b=1 -shop_1 shop_2=1"},
		{"an earlier release has arrived", "shop_2=1 -shop_1; shop_3=gone -shop_2", "", "a=0 b=0 shop_2=1", "-shop_2 shop_3=gone"},
		{"another application was retired", "-shop_1; a=gone", "", "a=0 b=0", "a=gone"},

		{"the only file that was left has not arrived", "c=gone; -a; -b -shop_1", "", "a=0 b=0 shop_1=0", "-a -b c=gone -shop_1"},
		{"the tree was emptied on purpose", "-a; -b -shop_1", "", "", ""},

		{"a take-back stays", "a=bad; b=bad; a=0 b=0", "b=2", "a=0 b=2 shop_1=0", ""},
		{"a take-back to a lost version stays", "a=1; a=bad; b=bad; a=1 b=0", "b=2", "a=1 b=2 shop_1=0", ""},

		{"both have made a directory", "d/ d/x=1", "d/ d/y=2", "a=0 b=0 d/x=1 d/y=2 shop_1=0", ""},
		{"a file has taken the place of a directory", "d/; d/x=1 a=1", "d=2", "a=0 b=0 d=2 shop_1=0", "a=1 d/x=1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			old, present := logWith(10, c.lost), logWith(20, c.later)
			times := machine.DecisionTimes{}

			for range 2 { // the second time is after a crash
				copies := bringBack(t, old, present, times)
				if tree := present.list(); tree != c.tree || copies != c.copies {
					t.Errorf("the tree has %q and the copies are %q, want %q and %q", tree, copies, c.tree, c.copies)
				}
			}
		})
	}
}

func TestTwoIntactMembersReturnInEitherOrder(t *testing.T) {
	const noon = "c=1; a=1 tmp=1 -b" // the first revision stays
	for _, order := range [][]string{{noon, noon + "; a=2 -tmp"}, {noon + "; a=2 -tmp", noon}} {
		present, times := logWith(20, "c=3"), machine.DecisionTimes{}
		for _, lost := range order {
			if copies := bringBack(t, logWith(10, lost), present, times); copies != "c=1" {
				t.Errorf("%q: %q has the copies %q, want c=1", order, lost, copies)
			}
		}
		if got, want := present.list(), "a=2 c=3 shop_1=0"; got != want {
			t.Errorf("%q: the tree has %q, want %q", order, got, want)
		}
	}
}

func TestTrimmedHistories(t *testing.T) {
	for name, c := range map[string]struct {
		oldestOfOld, oldestOfPresent manifest.Revision
		tree, copies                 string
	}{
		"both have trimmed shared commits":  {2, 2, "a=1 b=5 d=6 new=3", "b=4"},
		"the old log has trimmed lost ones": {6, 1, "a=1 b=5 d=6 new=3", "b=4"},
		"the present log hides a later one": {1, 4, "a=0 b=5 d=6 shop_1=0", "a=1 b=4 new=3"},
	} {
		old, present := logWith(10, "a=1; -shop_1; new=3; b=4"), logWith(20, "b=5; d=6")
		old.oldest, present.oldest = c.oldestOfOld, c.oldestOfPresent

		copies := bringBack(t, old, present, machine.DecisionTimes{})
		if tree := present.list(); tree != c.tree || copies != c.copies {
			t.Errorf("%s: the tree has %q and the copies are %q, want %q and %q", name, tree, copies, c.tree, c.copies)
		}
	}
}

func TestOnlyABystanderOfAnOpenRolloutReturns(t *testing.T) {
	old, present := logWith(10, "a=1; b=1; c=1"), logWith(20, "")
	old.rollout = &manifest.Rollout{Base: 3}
	old.commits[4].IsBystander = true

	copies := bringBack(t, old, present, machine.DecisionTimes{})
	if got, want := present.list(), "a=1 b=0 c=1 shop_1=0"; got != want || copies != "b=1" {
		t.Errorf("the tree has %q and the copies are %q, want %q and b=1", got, copies, want)
	}
}

func TestAnIgnoredFileDoesNotReturn(t *testing.T) {
	old, present := logWith(10, "key=1 a=1"), logWith(20, "")
	old.apply(manifest.UntrackOrigin(), []manifest.Change{{Path: "key"}, {Path: "b"}})

	copies := bringBack(t, old, present, machine.DecisionTimes{})
	if got, want := present.list(), "a=1 b=0 shop_1=0"; got != want || copies != "" {
		t.Errorf("the tree has %q and the copies are %q, want %q and none", got, copies, want)
	}
}

func TestWhatTheClusterRefusesBecomesCopies(t *testing.T) {
	hasAll := func(manifest.Digest) bool { return true }
	lost := Lost{Tree: "t", Old: logWith(10, "a=1; c=1"), Present: logWith(20, ""), Has: hasAll, Claims: applicationOf, IsFinal: true}
	plan, _ := lost.Plan()

	got := map[manifest.Path]Obstacle{}
	for _, c := range plan.Copies {
		got[c.Path] = c.Why
	}
	if want := map[manifest.Path]Obstacle{"a": NotCommitted, "c": NotCommitted}; !maps.Equal(got, want) || len(plan.Changes) > 0 {
		t.Errorf("the copies are %v and the changes %v, want %v and none", got, plan.Changes, want)
	}
}
