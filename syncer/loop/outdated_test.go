package loop

import (
	"reflect"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestOutdatedBatchWaitsForItsOwnCommitOnly(t *testing.T) {
	batch := Propose{AsOf: 4, Changes: []manifest.Change{{Path: "new"}, {Path: "edited", Expect: 3}}}
	commit := func(node string, p manifest.Path) []manifest.Commit {
		return []manifest.Commit{{Revision: 6, ID: manifest.ChangesetID{Node: node}, Changes: []manifest.Committed{{Path: p}}}}
	}
	for name, later := range map[string][]manifest.Commit{
		"no commit": nil, "another node's": commit("other", "new"), "another path": commit("me", "x"),
		"one that the log refuses": commit("me", "edited"),
	} {
		if _, outdated := batch.Outdated("me", later); outdated {
			t.Errorf("%s makes the batch outdated", name)
		}
	}
	want := manifest.Result{AsOf: 4, Refused: []manifest.Refusal{
		{Path: "new", Reason: manifest.Aborted, Current: 6}, {Path: "edited", Reason: manifest.Aborted},
	}}
	if got, outdated := batch.Outdated("me", commit("me", "new")); !outdated || !reflect.DeepEqual(got, want) {
		t.Errorf("the answer is %+v, %v; want %+v", got, outdated, want)
	}
}

// Another node has created and deleted the path while a rollout kept this node's view behind.
func TestNewEmptyFileWaitsForTheCommitsOfItsPath(t *testing.T) {
	later := []manifest.Commit{{Revision: 5, ID: manifest.ChangesetID{Node: "other"}, Changes: []manifest.Committed{{Path: "new"}}}}
	for size, want := range map[int64]bool{0: true, 1: false} {
		batch := Propose{AsOf: 1, Changes: []manifest.Change{{Path: "new", New: manifest.Entry{Kind: manifest.File, Size: size}}}}
		answer, outdated := batch.Outdated("me", later)
		if outdated != want || outdated && answer.Refused[0].Current != 5 {
			t.Errorf("a file of %d bytes: %+v, outdated %v, want %v", size, answer, outdated, want)
		}
	}
}
