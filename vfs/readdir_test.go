package vfs

import (
	"fmt"
	"strings"
	"testing"
)

func TestEachEntryOfALargeDirectoryHasItsOwnAttributes(t *testing.T) {
	const count = 2*statTogether + 1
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
