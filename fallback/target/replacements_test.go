package target_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/fallback/target"
)

func TestATargetWithoutRoom(t *testing.T) {
	b := newFixture(t)
	write(t, b.src, someFiles(30))
	write(t, b.src, map[string]string{"app_1.car": "1", "retired.txt": "r"})
	b.mustPush()
	b.reserve = 1 << 60
	must(t, os.Rename(filepath.Join(b.src, "d1"), filepath.Join(b.src, "moved")))
	b.mustPush()
	write(t, b.src, map[string]string{"retired.txt": ""})
	b.mustPush()
	write(t, b.src, map[string]string{"app_1.car": "", "app_2.car": "2"})
	if b.requireRefusal(target.CodeRoom); read(t, b.dst)["app_1.car"] != "1" {
		t.Error("the old file is gone")
	}
}

func TestAnOldFileStaysWhileTheSourceWritesItsReplacement(t *testing.T) {
	b := newFixture(t)
	write(t, b.src, map[string]string{"app_1.car": "1", "retired.txt": "r", "stays": "s"})
	b.mustPush()
	write(t, b.src, map[string]string{"app_1.car": "", "retired.txt": "", "app_2.car": "2"})
	f, err := os.OpenFile(filepath.Join(b.src, "app_2.car"), os.O_WRONLY, 0)
	must(t, err)
	_, err = b.push()
	must(t, err, f.Close())
	if got := read(t, b.dst); got["app_1.car"] != "1" || got["retired.txt"] != "" {
		t.Errorf("the target has %v", got)
	}
	b.mustPush()
}
