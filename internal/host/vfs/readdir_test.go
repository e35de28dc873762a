package vfs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestEachEntryOfALargeDirectoryHasItsOwnAttributes(t *testing.T) {
	const count = 2*statBatchSize + 1
	r := open(t)
	for i := range count {
		write(t, r, fmt.Sprintf("%05d", i), strings.Repeat("x", i))
	}
	list, err := r.ReadDir("")
	ok(t, err)
	if len(list) != count {
		t.Fatalf("%d entries, want %d", len(list), count)
	}
	for i, e := range list {
		if e.Name != fmt.Sprintf("%05d", i) || e.Stat.Size != int64(i) {
			t.Fatalf("entry %d is %+v", i, e)
		}
	}
}

func TestEntryThatVanishesDuringAListingIsNoError(t *testing.T) {
	r := open(t)
	write(t, r, "stays", "abc")
	list := []Entry{{Name: "gone"}, {Name: "stays"}, {Name: "went"}}
	ok(t, r.at("readdir", "", func(fd int) error { return statEach(fd, list) }))
	if list[0] != (Entry{}) || list[1].Stat.Size != 3 || list[2] != (Entry{}) {
		t.Errorf("listed %+v", list)
	}
}

func TestKindsThatADirectoryDoesNotListAreLookedUp(t *testing.T) {
	r := open(t)
	write(t, r, "file", "x")
	ok(t, r.Mkdir("dir", 0o755))
	ok(t, os.Symlink("dir", filepath.Join(r.path, "link")))
	list := []Entry{{Name: "file"}, {Name: "gone"}, {Name: "dir"}, {Name: "link"}}
	ok(t, r.at("readdir", "", func(fd int) error { return statUnknown(fd, list) }))
	for i, want := range []Kind{manifest.File, 0, manifest.Dir, manifest.Symlink} {
		if list[i].Stat.Kind != want || (list[i].Name == "") != (want == 0) {
			t.Errorf("entry %d is %q of kind %v, want kind %v", i, list[i].Name, list[i].Stat.Kind, want)
		}
	}
}
