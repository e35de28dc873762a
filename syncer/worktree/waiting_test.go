package worktree

import (
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestAnotherRootSavesHeldEditsWhoseNotesAreStillQueued(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	blobs, err := blob.Open(filepath.Join(dir, "blobs"), blob.Options{})
	check(err)
	defer blobs.Close()
	ignore, err := manifest.NewIgnore("plain", nil)
	check(err)
	tree, opened, err := Open(Config{
		Tree: "t", ClusterID: "c", TreeID: "t", Generation: 1, Records: filepath.Join(dir, "records"), Blobs: blobs, Ignore: ignore,
		OpenRoot: func() (vfs.FS, error) { return vfs.OpenRoot(filepath.Join(dir, "tree"), vfs.Options{Create: true}) },
	}, NoHooks())
	check(err)
	defer tree.Close()

	held := &loop.Note{Guard: loop.GuardCheck, Entry: manifest.Entry{Kind: manifest.Symlink, Target: "mine"}}
	tree.Record(Job{Notes: []loop.Remember{{Path: "withdrawn", Note: held}}})
	tree.persister.round(t.Context())
	if left := tree.persister.unsavedNotes(); len(left) != 0 {
		t.Errorf("unsaved after a round: %v", left)
	}
	tree.Record(Job{Notes: []loop.Remember{{Path: "withdrawn"}, {Path: "queued", Note: held}}})
	check(tree.prepareRoot(t.Context(), opened.Found.Root.FS, otherRoot))

	saved, err := tree.Conflicts()
	check(err)
	if len(saved) != 1 || saved[0].Path != "queued" || saved[0].Lost.Target != "mine" {
		t.Errorf("conflicts = %+v, want only the link at queued", saved)
	}
}
