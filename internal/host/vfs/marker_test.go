package vfs

import (
	"os"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// MarkerIdentity stays the same when the tree is moved, and differs for a copy of the tree.
func TestMarkerPlaceTellsACopy(t *testing.T) {
	at := func(dir string) DirIdentity {
		t.Helper()
		r, err := OpenRoot(dir, Options{})
		ok(t, err)
		defer func() { ok(t, r.Close()) }()
		p, err := r.MarkerIdentity()
		ok(t, err)
		if p == (DirIdentity{}) {
			t.Fatal("nothing is known of the place")
		}
		return p
	}
	dir := t.TempDir() + "/tree"
	ok(t, os.MkdirAll(dir+"/"+manifest.MarkerDir, 0o755))
	first := at(dir)
	ok(t, os.WriteFile(dir+"/"+manifest.MarkerDir+"/marker.json", []byte("{}"), 0o644))
	ok(t, os.Rename(dir, dir+"2"))
	if moved := at(dir + "2"); moved.DiffersFrom(first) {
		t.Errorf("%+v moved is %+v", first, moved)
	}
	ok(t, os.CopyFS(dir, os.DirFS(dir+"2")))
	if copied := at(dir); !copied.DiffersFrom(first) {
		t.Errorf("a copy of %+v is %+v", first, copied)
	}
}

// A field that is unknown on one side does not count as a difference.
func TestPlaceCopied(t *testing.T) {
	for _, c := range []struct {
		a, b DirIdentity
		want bool
	}{
		{DirIdentity{}, DirIdentity{Ino: 1, Born: 2}, false},
		{DirIdentity{Ino: 1}, DirIdentity{Born: 2}, false},
		{DirIdentity{Ino: 1}, DirIdentity{Ino: 2}, true},
		{DirIdentity{Ino: 1, Born: 5}, DirIdentity{Ino: 2, Born: 5}, false}, // mounted again
		{DirIdentity{Ino: 2, Born: 5}, DirIdentity{Ino: 2, Born: 6}, true},
		{DirIdentity{Ino: 1, Born: 5}, DirIdentity{Ino: 2}, true},
	} {
		if c.a.DiffersFrom(c.b) != c.want || c.b.DiffersFrom(c.a) != c.want {
			t.Errorf("%+v, %+v: not %v", c.a, c.b, c.want)
		}
	}
}

// A user who may copy or empty the root may do the same with .gatesync. An operator may let a
// group of daemons in.
func TestMarkerDirHasTheModeOfTheRoot(t *testing.T) {
	for _, c := range []struct{ root, before, want os.FileMode }{
		{0o755, 0, 0o755}, // it does not exist yet
		{0o755, 0o700, 0o755},
		{0o750, 0o755, 0o750},
		{0o775, 0, 0o775},
		{0o700, 0o770, 0o770},
	} {
		dir := t.TempDir()
		ok(t, os.Chmod(dir, c.root))
		inner := dir + "/" + manifest.MarkerDir
		if c.before != 0 {
			ok(t, os.Mkdir(inner, 0o700))
			ok(t, os.Chmod(inner, c.before))
		}
		r, err := OpenRoot(dir, Options{})
		ok(t, err)
		ok(t, r.WriteMarker([]byte("{}")))
		ok(t, r.Close())
		fi, err := os.Stat(inner)
		ok(t, err)
		if fi.Mode().Perm() != c.want {
			t.Errorf("in a root with mode %04o, mode %04o became %04o, want %04o", c.root, c.before, fi.Mode().Perm(), c.want)
		}
	}
}
