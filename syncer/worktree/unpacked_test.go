package worktree

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

func TestAFolderIsTomcatsOnlyBrieflyAfterItsWARAndItsTracker(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	target, err := OpenTarget(Config{
		Tree: "t", ClusterID: "c", TreeID: "t", Records: filepath.Join(t.TempDir(), "records"), Ignore: new(manifest.Ignore),
		OpenRoot: func() (vfs.FS, error) { return vfs.OpenRoot(dir, vfs.Options{}) },
	}, manifest.Order{}, false)
	check(err)
	t.Cleanup(func() { check(target.Close()) })

	tree := target.tree
	tree.unpacked.now = func() time.Time { return now }
	var reviewed []manifest.Path
	tree.unpacked.review = func(dir manifest.Path, _ time.Duration) { reviewed = append(reviewed, dir) }

	check(os.Mkdir(dir+"/new", 0o755))
	for _, name := range []string{"emptied", "moved", "remade", "retired"} {
		check(os.MkdirAll(filepath.Join(dir, name, "META-INF"), 0o755))
		signs := manifest.UnpackedSigns(manifest.Path(name))
		war, tracker := filepath.Join(dir, string(signs[0])), filepath.Join(dir, string(signs[1]))
		check(errors.Join(os.WriteFile(war, nil, 0o644), os.WriteFile(tracker, nil, 0o644)))
		if !tree.unpacked.has(manifest.Path(name)) {
			t.Fatal("a folder beside a WAR is replicated")
		}

		check(os.Remove(war))
		if name != "retired" {
			check(os.Remove(tracker))
		}
	}

	check(errors.Join(os.RemoveAll(dir+"/moved"), os.Rename(dir+"/new", dir+"/moved")))
	check(errors.Join(os.RemoveAll(dir+"/remade"), os.Mkdir(dir+"/remade", 0o755)))
	tree.NoteCreated("remade")
	if tree.unpacked.has("moved") || tree.unpacked.has("remade") {
		t.Error("a new folder is judged by the one that had its name")
	}
	if !tree.unpacked.has("emptied") || tree.unpacked.hasSign("emptied") || len(reviewed) != 1 {
		t.Errorf("a folder is replicated while Tomcat may still be removing it, or is not reviewed later: %v", reviewed)
	}

	now = now.Add(unpackTime)
	if tree.unpacked.has("emptied") || !tree.unpacked.has("retired") {
		t.Error("the operator's folder stays on its node, or Tomcat's does not")
	}
}
