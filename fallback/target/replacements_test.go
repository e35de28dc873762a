package target_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/fallback/target"
)

func TestATargetWithoutRoomNamesAndFreesItsSavedCopies(t *testing.T) {
	b := newFixture(t)
	write(t, b.src, map[string]string{"a.car": "1"})
	b.mustPush()
	write(t, b.dst, map[string]string{"a.car": strings.Repeat("edit", 1<<20)})
	write(t, b.src, map[string]string{"a.car": "2"})
	b.mustPush()
	copies, err := target.FindKept(b.data)
	must(t, err)
	content := filepath.Join(b.data, "blobs")
	isStored := func() bool {
		found := false
		must(t, filepath.WalkDir(content, func(_ string, e os.DirEntry, err error) error {
			found = found || err == nil && e.Name() == copies[0].Lost.Digest.String()
			return err
		}))
		return found
	}

	b.reserve = 1 << 60
	write(t, b.src, map[string]string{"a.car": "3"})
	if _, err := b.push(); err == nil || !strings.Contains(err.Error(), "conflicts drop --all --data-dir "+b.data) || !isStored() {
		t.Errorf("with a saved copy: %v", err)
	}

	must(t, copies[0].Drop())
	if _, err := b.push(); err == nil || strings.Contains(err.Error(), "saved copies") || isStored() {
		t.Errorf("after it was dropped: %v", err)
	}
}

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
