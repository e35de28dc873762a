package content

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
)

func TestMajorityNeedsPresentStores(t *testing.T) {
	voters := map[string]string{"a": "s-a", "b": "s-b", "c": "s-c"}
	r := func(node, store string) manifest.Receipt { return manifest.Receipt{Node: node, Store: store} }
	for _, c := range []struct {
		receipts []manifest.Receipt
		enough   bool
	}{
		{nil, false},
		{[]manifest.Receipt{r("a", "s-a")}, false},
		{[]manifest.Receipt{r("a", "s-a"), r("a", "s-a")}, false},
		{[]manifest.Receipt{r("a", "s-a"), r("b", "wiped")}, false},
		{[]manifest.Receipt{r("a", "s-a"), r("d", "s-d")}, false},
		{[]manifest.Receipt{r("a", "s-a"), r("c", "s-c")}, true},
	} {
		if got := majority(voters, 2, c.receipts); got != c.enough {
			t.Errorf("%v: %v", c.receipts, got)
		}
	}
}

func TestTrimBelow(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	keep := config.History{Keep: config.Duration(100 * time.Second), Revisions: 4}
	commits := func(ages ...int) (out []manifest.Commit) { // newest first, revisions downwards from len
		for i, age := range ages {
			out = append(out, manifest.Commit{Revision: manifest.Revision(len(ages) - i), Time: now.Add(-time.Duration(age) * time.Second).UnixNano()})
		}
		return out
	}
	for _, c := range []struct {
		ages  []int
		below manifest.Revision
	}{
		{nil, 0},
		{[]int{1, 2, 3}, 0},
		{[]int{1, 2, 3, 4, 5, 6}, 3}, // six revisions, four are kept
		{[]int{1, 2, 300, 400}, 0},   // few are kept however old they are
		// The two oldest are too old.
		{append(slices.Repeat([]int{1}, minKeptRevisions), 300, 400), 3},
		// One wrong clock among newer revisions trims nothing.
		{append(slices.Repeat([]int{1}, minKeptRevisions), 300, 3), 0},
		// All are too old, or the clock is wrong.
		{slices.Repeat([]int{500}, minKeptRevisions+7), 8},
		{slices.Repeat([]int{int((50 * 365 * 24 * time.Hour).Seconds())}, minKeptRevisions+1), 2},
	} {
		keep := keep
		if len(c.ages) >= minKeptRevisions {
			keep.Revisions = 1000
		}
		all := commits(c.ages...)
		if got := trimBelow(all, manifest.Revision(len(all)), keep, now); got != c.below {
			t.Errorf("%v: below %d, want %d", c.ages, got, c.below)
		}
	}
}

func TestRecentBlobsSurviveTwoCollections(t *testing.T) {
	s, err := blob.Open(t.TempDir(), blob.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	b := NewStore(s, &Dropped{})
	ref, err := b.Put(bytes.NewReader([]byte("in flight")))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{true, true, false} {
		if got := b.recent(ref.Digest); got != want {
			t.Errorf("after %d collections: recent %v", i, got)
		}
		b.age()
	}
	if !b.Has(ref.Digest) || !b.recent(ref.Digest) {
		t.Error("content that somebody asked for is not recent")
	}
}
