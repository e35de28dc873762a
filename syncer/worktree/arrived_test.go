package worktree

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestAFileThatHasArrivedGoesIntoTheTree(t *testing.T) {
	for name, c := range map[string]struct {
		faults errorfs.Injector
		tries  int
		copied bool
	}{
		"itself":                       {errorfs.Func(func(_, _ string) error { return nil }), 1, false},
		"after a step that failed":     {errorfs.FailNth("PlaceNew", 1, unix.EIO), 2, false},
		"from another disk, as a copy": {errorfs.Always("Adopt", errors.ErrUnsupported), 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			dir := t.TempDir()
			blobs, err := blob.Open(filepath.Join(dir, "blobs"), blob.Options{SmallLimit: 1})
			check(err)
			defer blobs.Close()
			root, err := vfs.OpenRoot(filepath.Join(dir, "tree"), vfs.Options{Create: true})
			check(err)
			ignore, err := manifest.NewIgnore("plain", nil)
			check(err)
			target, err := OpenTarget(Config{
				Tree: "t", ClusterID: "c", TreeID: "t", Records: filepath.Join(dir, "records"), Blobs: blobs, Ignore: ignore,
				OpenRoot: func() (vfs.FS, error) { return errorfs.Wrap(root, c.faults), nil },
			}, manifest.Order{}, false)
			check(err)
			defer target.Close()
			file, content := filepath.Join(dir, "arrived"), []byte("content")
			check(os.WriteFile(file, content, 0o600))
			var arrived unix.Stat_t
			check(unix.Stat(file, &arrived))

			e := manifest.Entry{Kind: manifest.File, Mode: 0o640, Size: 7, MTime: 1e18, Digest: manifest.DigestOf(content)}
			var results []loop.StepResult
			for try := 1; try <= c.tries; try++ {
				step := NewStep(loop.Observation{Path: "a"}, manifest.Node{Entry: e, Revision: 1}, "")
				results, err = target.Apply(t.Context(), []loop.Step{step}, Arrived{"a": file}, func(int) {})
				if err != nil || (results[0].Outcome == loop.StepDone) != (try == c.tries) {
					t.Fatalf("try %d: %+v, %v", try, results, err)
				}
			}

			st, err := root.Lstat("a")
			check(err)
			got, err := os.ReadFile(filepath.Join(root.Path(), "a"))
			check(err)
			if string(got) != "content" || st.Mode != e.Mode || st.MTime != e.MTime || (st.Ino != arrived.Ino) != c.copied {
				t.Errorf("%q with %+v; inode %d had arrived", got, st, arrived.Ino)
			}
			if !target.tree.Unchanged(st, *results[0].Ancestor) {
				t.Error("the next push would read it again")
			}
			if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("it still has its first name: %v", err)
			}
		})
	}
}
