package target_test

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/fallback/target"
)

// A push that fails does not wait until a large file is read.
func TestFailedPushOfAHugeFile(t *testing.T) {
	b := newCachingFixture(t)
	if err := writeNew(filepath.Join(b.src, "huge"), "x"); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(filepath.Join(b.src, "huge"), 1<<40); err != nil {
		t.Skipf("needs a file system for files of 1 TB: %v", err)
	}
	src, err := target.OpenFolder(b.src, b.digests)
	if err != nil {
		t.Fatal(err)
	}
	defer src.Close()
	here, there := net.Pipe()
	if err := there.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := target.Push(t.Context(), here, src, b.opts); !errors.As(err, new(*target.NoTargetError)) {
		t.Error(err)
	}
}

// If a large file has changed since the last push, the target gets only the new bytes and sends
// no signature. That push may have come right after the file was written.
func TestPushOfANewVersion(t *testing.T) {
	b := newCachingFixture(t)
	edit := func(b string, at int, text string) string { return b[:at] + text + b[at+len(text):] }
	one := noise(1, 8<<20)
	two := edit(edit(one, 3<<20, "some bytes"), 5<<20, "and others")
	three := two[:1<<20] + "inserted" + two[1<<20:]
	write(t, b.src, map[string]string{"big": one})
	b.mustPush()
	for _, next := range []string{two, three} {
		write(t, b.src, map[string]string{"big": next})
		if s := b.mustPush(); s.Sent > 6000 || s.Received > 500 || s.Content != int64(len(next)) {
			t.Errorf("%d bytes sent and %d received", s.Sent, s.Received)
		}
	}
	// The target has another version than the last push has brought, and describes it.
	write(t, b.dst, map[string]string{"big": edit(three, 100, "edited there")})
	write(t, b.src, map[string]string{"big": one})
	if s, err := b.push(); err != nil || s.Lines[0].What != target.WhatKept || s.Received < 500 || s.Sent > 200_000 {
		t.Errorf("%+v %v", s, err)
	}
	b.requireEqualTrees()
	// Damaged notes cost time, and nothing else.
	lists, err := filepath.Glob(b.digests + ".blocks/*")
	if err != nil || len(lists) != 1 {
		t.Fatalf("%q %v", lists, err)
	}
	list, err := os.ReadFile(lists[0])
	if err != nil {
		t.Fatal(err)
	}
	copy(list[4+100*12:], list[4+2000*12:][:12*100]) // these blocks seem to be in another place
	if err := os.WriteFile(lists[0], list, 0o600); err != nil {
		t.Fatal(err)
	}
	write(t, b.src, map[string]string{"big": two})
	b.mustPush()
}

// A file above the limit fails by its size, and the other files are pushed.
func TestPushOfAFileAboveTheLimit(t *testing.T) {
	b := newCachingFixture(t)
	write(t, b.src, map[string]string{"huge": "x", "small": "y"})
	if err := os.Truncate(filepath.Join(b.src, "huge"), 1<<40+1); err != nil {
		t.Fatal(err)
	}
	s, err := b.push()
	if err != nil || s.Added != 1 || s.Failed() != 1 || !strings.Contains(s.Lines[0].Why, "1 TiB") {
		t.Errorf("%+v %v", s, err)
	}
}
