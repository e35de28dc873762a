package content

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// The history is read in portions, and yet each commit comes once, the newest first.
func TestHistoryInPortions(t *testing.T) {
	l := &fakeCluster{oldest: 1}
	for rev := range manifest.Revision(2*commitBatchSize + 1) {
		l.commits = append(l.commits, manifest.Commit{Revision: rev + 1})
	}
	read := func(from manifest.Revision, limit int) (revisions []manifest.Revision) {
		for c := range commits(l, from, limit) {
			revisions = append(revisions, c.Revision)
		}
		return revisions
	}
	down := func(from, to manifest.Revision) (want []manifest.Revision) {
		for rev := from; rev >= to; rev-- {
			want = append(want, rev)
		}
		return want
	}
	if got := read(0, 1<<30); !slices.Equal(got, down(2*commitBatchSize+1, 1)) {
		t.Errorf("all commits: %d", got)
	}
	if got := read(commitBatchSize, 1<<30); !slices.Equal(got, down(commitBatchSize, 1)) {
		t.Errorf("the oldest portion: %d", got)
	}
	if got := read(150, 120); !slices.Equal(got, down(150, 31)) {
		t.Errorf("120 commits: %d", got)
	}
	l.oldest = 51
	if got := read(0, 1<<30); !slices.Equal(got, down(2*commitBatchSize+1, 51)) {
		t.Errorf("after the history was trimmed: %d", got)
	}
}
