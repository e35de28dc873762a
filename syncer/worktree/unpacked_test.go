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

func TestOnlyATrackerKeepsAFolderAfterItsWAR(t *testing.T) {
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

	signs := []string{"ROOT.war", "shop.war", "shop/META-INF/war-tracker"}
	check(errors.Join(os.Mkdir(dir+"/ROOT", 0o755), os.MkdirAll(dir+"/shop/META-INF", 0o755)))
	for _, sign := range signs {
		check(os.WriteFile(filepath.Join(dir, sign), nil, 0o644))
	}
	unpacked := newUnpackedDirs(target.tree.root, func() time.Time { return now })
	if !unpacked.has("ROOT") || !unpacked.has("shop") {
		t.Fatal("a folder beside a WAR is replicated")
	}

	for _, sign := range signs {
		check(os.Remove(filepath.Join(dir, sign)))
	}
	if !unpacked.has("ROOT") {
		t.Error("a folder is replicated while Tomcat may still be unpacking it")
	}
	now = now.Add(unpackTime)
	if unpacked.has("ROOT") || !unpacked.has("shop") {
		t.Error("the operator's folder stays on its node, or Tomcat's does not")
	}
}
