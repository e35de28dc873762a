package target_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/fallback/target"
)

// failures returns the paths that a push has left out. It fails the test if a line reports
// anything else, or gives no reason.
func failures(t *testing.T, s target.Summary) (paths []string) {
	t.Helper()
	for _, l := range s.Lines {
		if l.What != target.WhatFailed || l.Why == "" {
			t.Errorf("%+v", l)
		}
		paths = append(paths, string(l.Path))
	}
	return paths
}

// Files that the source cannot read stay unchanged at the target.
func TestPushOfWhatIsBeingWritten(t *testing.T) {
	b := newFixture(t)
	write(t, b.src, someFiles(10))
	write(t, b.src, map[string]string{"log": "line 1\n", "link": "a file", "closed/x": "x"})
	b.mustPush()
	f, err := os.OpenFile(filepath.Join(b.src, "log"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString("line 2, half writ"); err != nil {
		t.Fatal(err)
	}
	write(t, b.src, map[string]string{"link": "", "d1/f1.xml": "<changed/>"})
	if err := os.Symlink(filepath.Join(t.TempDir(), "outside"), filepath.Join(b.src, "link")); err != nil {
		t.Fatal(err)
	}
	s, err := b.push()
	if err != nil {
		t.Fatal(err)
	}
	left := failures(t, s)
	got := read(t, b.dst)
	if strings.Join(left, " ") != "link log" || got["log"] != "line 1\n" || got["link"] != "a file" || got["d1/f1.xml"] != "<changed/>" {
		t.Fatalf("%v: %q %q %q", left, got["log"], got["link"], got["d1/f1.xml"])
	}
	if _, err := f.WriteString("ten\n"); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	write(t, b.src, map[string]string{"link": "another file"})
	b.mustPush()
}

// A directory or a file without permissions does not end the push. It is named and left
// alone, and so is everything in it.
func TestPushWithoutPermissions(t *testing.T) {
	b := newFixture(t)
	write(t, b.src, map[string]string{"a": "one", "closed/x": "x", "closed/sub/y": "y", "file": "old", "z/b": "two"})
	b.mustPush()
	write(t, b.src, map[string]string{"a": "new", "file": "new", "z/b": "", "z/c": "three"})
	for _, p := range []string{"closed", "file"} {
		if err := os.Chmod(filepath.Join(b.src, p), 0); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { _ = os.Chmod(filepath.Join(b.src, "closed"), 0o755) })
	s, err := b.push()
	if err != nil {
		t.Fatal(err)
	}
	left := failures(t, s)
	want := map[string]string{
		"a": "new", "closed/": "", "closed/sub/": "", "closed/sub/y": "y", "closed/x": "x", "file": "old", "z/": "", "z/c": "three",
	}
	if got := read(t, b.dst); strings.Join(left, " ") != "closed file" || !maps.Equal(got, want) {
		t.Errorf("left %q:\n%s", left, diff(want, got))
	}
}
