package vfs

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func wantNames(t *testing.T, dir string, want ...string) {
	t.Helper()
	list, err := os.ReadDir(dir)
	ok(t, err)
	var got []string
	for _, e := range list {
		got = append(got, e.Name())
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", dir, got, want)
	}
}

func TestLabelAndNotesLeaveTheRootEmpty(t *testing.T) {
	r := open(t)
	records := filepath.Join(t.TempDir(), "records")
	ok(t, os.WriteFile(records, nil, 0o600))
	ok(t, r.WriteLabel(Label{Marker: []byte(`{"cluster":"c"}`), Records: records}))
	ok(t, r.WriteNote("nonce-a", []byte("1")))
	ok(t, r.WriteNote("steward", []byte("2")))
	wantNames(t, r.path)
	if notes, err := r.ListNotes("nonce-"); err != nil || !slices.Equal(notes, []string{"nonce-a"}) {
		t.Errorf("notes %q, %v", notes, err)
	}
	ok(t, r.RemoveNote("nonce-a"))
	_, err := r.ReadNote("nonce-a")
	checkErrorIs(t, "a removed note", err, fs.ErrNotExist)
	if got, err := MarkerOf(r.path); err != nil || string(got) != `{"cluster":"c"}` {
		t.Errorf("marker %q, %v", got, err)
	}

	copied := t.TempDir()
	ok(t, r.root.do(func(fd int) error {
		value, err := getAttribute(fd, LabelAttribute)
		ok(t, err)
		return unix.Setxattr(copied, LabelAttribute, value, 0)
	}))
	_, err = MarkerOf(copied)
	checkErrorIs(t, "a copied label", err, fs.ErrNotExist)

	ok(t, os.Remove(records))
	_, err = MarkerOf(r.path)
	checkErrorIs(t, "an abandoned label", err, fs.ErrNotExist)
}

func TestStagingInsideExistsOnlyWhileFilesAreStaged(t *testing.T) {
	for _, node := range []string{"", "n1"} {
		dir := t.TempDir()
		root := filepath.Join(dir, "tree")
		ok(t, os.WriteFile(filepath.Join(dir, ".gatesync-tree"), nil, 0o600)) // in the way
		r, err := OpenRoot(root, Options{Create: true, Node: node})
		ok(t, err)
		_, err = r.Stagers()
		ok(t, err)
		left, err := r.ListStaged()
		if err != nil || len(left) > 0 {
			t.Errorf("staged: %q, %v", left, err)
		}
		wantNames(t, root)

		stage(t, r, "lost", "x")
		wantNames(t, root, ".gatesync")
		ok(t, os.RemoveAll(filepath.Join(root, ".gatesync"))) // as rsync --delete does
		ok(t, r.Check())
		stage(t, r, "s", "x")
		ok(t, r.SyncStaging())
		ok(t, r.Place("s", "f"))
		wantNames(t, root, "f")

		ok(t, r.TakeOut("f", "out"))
		wantNames(t, root, ".gatesync")
		ok(t, r.RemoveStaged("out"))
		wantNames(t, root)
		ok(t, r.Close())
	}
}
