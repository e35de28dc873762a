package worktree

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// directory is a root with one file on which disk and log agree.
type directory struct {
	t    *testing.T
	root string
	cfg  Config
}

func newDirectory(t *testing.T, name, content string) *directory {
	t.Helper()
	dir := t.TempDir()
	d := &directory{t: t, root: filepath.Join(dir, "root")}
	must(t, os.Mkdir(d.root, 0o755))
	store, err := blob.Open(filepath.Join(dir, "blobs"), blob.Options{})
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	d.cfg = Config{
		Tree: "t", ClusterID: "c-1", TreeID: "t-1", Generation: 1,
		OpenRoot: d.openRoot, Records: filepath.Join(dir, "t.db"), Blobs: store, BootID: "boot-1",
	}
	d.write(name, content)
	tree := d.open()
	agreed := loop.Ancestor{Revision: 1, Entry: manifest.Entry{
		Kind: manifest.File, Mode: 0o644, Size: int64(len(content)), Digest: manifest.DigestOf([]byte(content)),
	}}
	must(t, tree.records.db.Update(Job{Updates: []loop.Update{{Path: manifest.Path(name), Ancestor: &agreed}}}.write))
	must(t, tree.Close())
	return d
}

func (d *directory) openRoot() (vfs.FS, error) { return vfs.OpenRoot(d.root, vfs.Options{}) }

func (d *directory) open() *Tree {
	d.t.Helper()
	tree, _, err := Open(d.cfg, NoHooks())
	must(d.t, err)
	return tree
}

func (d *directory) write(name, content string) {
	d.t.Helper()
	must(d.t, os.WriteFile(filepath.Join(d.root, name), []byte(content), 0o644))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func linkTo(target string) manifest.Entry {
	return manifest.Entry{
		Kind: manifest.Symlink, Mode: 0o777, Size: int64(len(target)), Target: target, Digest: manifest.DigestOf([]byte(target)),
	}
}
