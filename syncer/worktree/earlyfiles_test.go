package worktree

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// countedBlobs counts the copies from a blob store.
type countedBlobs struct {
	*blob.Store
	opened int
}

func (c *countedBlobs) Open(d manifest.Digest) (*blob.Reader, error) {
	c.opened++
	return c.Store.Open(d)
}

func TestPromise_NoTornFile_StagedWhileItArrives(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789abcdef"), 1<<20)
	for name, c := range map[string]earlyCase{
		"whole":       {first: bytes.NewReader(content), used: true},
		"other bytes": {first: bytes.NewReader(bytes.ToUpper(content)), err: blob.ErrMismatch},
		"cut off":     {first: io.MultiReader(bytes.NewReader(content[:5<<20]), iotest.ErrReader(io.ErrClosedPipe)), err: io.ErrClosedPipe},
	} {
		t.Run(name, func(t *testing.T) { c.run(t, content) })
	}
}

type earlyCase struct {
	first io.Reader // the transfer that the tree follows
	err   error     // of that transfer
	used  bool
}

func (c earlyCase) run(t *testing.T, content []byte) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	store, err := blob.Open(filepath.Join(dir, "blobs"), blob.Options{})
	check(err)
	defer store.Close()
	root, err := vfs.OpenRoot(filepath.Join(dir, "tree"), vfs.Options{Create: true})
	check(err)
	ignore, err := manifest.NewIgnore("plain", nil)
	check(err)
	blobs := &countedBlobs{Store: store}
	target, err := OpenTarget(Config{
		Tree: "t", ClusterID: "c", TreeID: "t", Records: filepath.Join(dir, "records"), Blobs: blobs, Ignore: ignore,
		OpenRoot: func() (vfs.FS, error) { return root, nil },
	}, manifest.Order{}, false)
	check(err)
	defer target.Close()
	probe, err := root.CreateUnnamed()
	check(err)
	defer probe.Discard()

	e := manifest.Entry{Kind: manifest.File, Mode: 0o640, Size: int64(len(content)), MTime: 1e18, Digest: manifest.DigestOf(content)}
	var arrival *blob.Arrival
	synctest.Test(t, func(t *testing.T) { // to know when the goroutine waits
		receiver, err := blob.Open(filepath.Join(dir, "receiver"), blob.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer receiver.Close()
		go func() { arrival = <-receiver.Arrivals() }()
		synctest.Wait()
		if err := receiver.PutKnown(e.Blob(), c.first); !errors.Is(err, c.err) {
			t.Fatalf("stored with %v", err)
		}
	})
	defer arrival.Close()
	if err := target.tree.StageEarly(t.Context(), arrival); err != nil && !errors.Is(err, c.err) {
		t.Fatalf("staged with %v", err)
	}
	check(store.PutKnown(e.Blob(), bytes.NewReader(content)))
	step := NewStep(loop.Observation{Path: "a"}, manifest.Node{Entry: e, Revision: 1}, "")
	_, err = target.Apply(t.Context(), []loop.Step{step}, nil, func(int) {})
	check(err)
	st, err := root.Lstat("a")
	check(err)
	got, err := os.ReadFile(filepath.Join(root.Path(), "a"))
	check(err)
	if !bytes.Equal(got, content) || st.Mode != e.Mode || st.MTime != e.MTime || (blobs.opened == 0) != (c.used && !probe.CanClone()) {
		t.Errorf("%.16q with %+v, after %d copies from the store", got, st, blobs.opened)
	}
}
