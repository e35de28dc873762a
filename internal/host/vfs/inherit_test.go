package vfs

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// stagedFile returns a root with an empty staged file "s" of mode 0640.
func stagedFile(t *testing.T, o Options) (*Root, string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "root")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	r, err := OpenRoot(dir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	w, err := r.Create("s", 0o640)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return r, dir
}

func ownerOf(t *testing.T, r *Root, p manifest.Path) [3]uint32 {
	t.Helper()
	st, err := r.Lstat(p)
	if err != nil {
		t.Fatal(err)
	}
	return [3]uint32{st.UID, st.GID, st.Mode}
}

// A new version of a file has the owner of the old one, and a new file or directory has
// that of its directory.
func TestInheritTheOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, which alone may give files away")
	}
	fixed := uint32(4711)
	for _, c := range []struct {
		name     string
		options  Options
		at       manifest.Path
		uid, gid uint32
	}{
		{"replaced", Options{}, "old", 1001, 1002},
		{"new", Options{}, "new", 1003, 1004},
		{"fixed user", Options{Owner: Owner{UID: &fixed}}, "old", fixed, 1002},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, dir := stagedFile(t, c.options)
			for name, owner := range map[string][2]int{"old": {1001, 1002}, "": {1003, 1004}} {
				if name != "" {
					if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
						t.Fatal(err)
					}
				}
				if err := os.Chown(filepath.Join(dir, name), owner[0], owner[1]); err != nil {
					t.Fatal(err)
				}
			}
			if err := r.Inherit("s", c.at); err != nil {
				t.Fatal(err)
			}
			if err := r.Replace("s", c.at); err != nil {
				t.Fatal(err)
			}
			if got, want := ownerOf(t, r, c.at), [3]uint32{c.uid, c.gid, 0o640}; got != want {
				t.Errorf("owner, group and mode are %d, want %d", got, want)
			}
			uid, _ := c.options.Owner.of(Stat{UID: 1003})
			swap(r, func() {
				if st, err := r.Lstat("d"); err == nil && st.UID != uid {
					t.Errorf("the directory has appeared with owner %d, want %d", st.UID, uid)
				}
			})
			if err := r.Mkdir("d", 0o750); err != nil {
				t.Fatal(err)
			}
			if got, want := ownerOf(t, r, "d"), [3]uint32{uid, 1004, 0o750}; got != want {
				t.Errorf("owner, group and mode of the directory are %d, want %d", got, want)
			}
		})
	}
	t.Run("a staged directory equals one that is made in place", testStagedDirectory)
}

func testStagedDirectory(t *testing.T) {
	r, dir := stagedFile(t, Options{})
	ok(t, os.Chown(dir, 1003, 1004))
	ok(t, unix.Chmod(dir, 0o2775))
	if err := unix.Setxattr(dir, xattrDefaultACL, exampleACL(), 0); !unsupported(err) {
		ok(t, err)
	}
	ok(t, os.Mkdir(filepath.Join(dir, "plain"), 0o750))
	ok(t, r.Mkdir("d", 0o750))
	if got, want := ownerOf(t, r, "d"), [3]uint32{1003, 1004, 0o2750}; got != want {
		t.Errorf("owner, group and mode are %d, want %d", got, want)
	}
	ok(t, unix.Chmod(filepath.Join(dir, "plain"), 0o2750))
	for _, name := range []string{xattrACL, xattrDefaultACL} {
		var got, want [64]byte
		_, _ = unix.Getxattr(filepath.Join(dir, "d"), name, got[:])
		_, _ = unix.Getxattr(filepath.Join(dir, "plain"), name, want[:])
		if got != want {
			t.Errorf("%s is %x, want %x", name, got, want)
		}
	}
	checkErrorIs(t, "again", r.Mkdir("d", 0o750), os.ErrExist)
	if staged, err := r.ListStaged(); err != nil || len(staged) != 1 {
		t.Errorf("staged are %q, %v; want only the file", staged, err)
	}
}

func TestInheritAttributes(t *testing.T) {
	r, dir := stagedFile(t, Options{})
	old := filepath.Join(dir, "old")
	if err := os.WriteFile(old, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setxattr(old, "user.reviewed", []byte("yes"), 0); err != nil {
		t.Skipf("needs a file system with extended attributes: %v", err)
	}
	if err := r.Inherit("s", "old"); err != nil {
		t.Fatal(err)
	}
	if err := r.Replace("s", "old"); err != nil {
		t.Fatal(err)
	}
	value := make([]byte, 10)
	if n, err := unix.Getxattr(old, "user.reviewed", value); err != nil || string(value[:n]) != "yes" {
		t.Errorf("the attribute is %q, %v", value[:max(n, 0)], err)
	}
}

// A new file gets the access list that its directory has for new files, and keeps its mode.
func TestInheritTheDefaultAccessList(t *testing.T) {
	r, dir := stagedFile(t, Options{})
	acl := exampleACL()
	if err := unix.Setxattr(dir, xattrDefaultACL, acl, 0); err != nil {
		t.Skipf("needs a file system with access lists: %v", err)
	}
	st, err := r.PlaceNew("s", "new")
	if err != nil {
		t.Fatal(err)
	}
	if now, err := r.Lstat("new"); err != nil || now != st {
		t.Errorf("PlaceNew says that %+v is there, and there is %+v, %v", st, now, err)
	}
	size, err := unix.Getxattr(filepath.Join(dir, "new"), xattrACL, nil)
	if err != nil || size != len(acl) {
		t.Errorf("the access list has %d bytes, want %d; %v", size, len(acl), err)
	}
	if got := ownerOf(t, r, "new")[2]; got != 0o640 {
		t.Errorf("the mode is %o", got)
	}
}

// exampleACL returns an access list in the form of its extended attribute.
func exampleACL() []byte {
	// Version 2; user rwx, user 1001 rw-, group r-x, mask rwx, others r--.
	acl := []byte{2, 0, 0, 0}
	for _, e := range [][3]uint32{
		{0x01, 7, ^uint32(0)}, {0x02, 6, 1001}, {0x04, 5, ^uint32(0)}, {0x10, 7, ^uint32(0)}, {0x20, 4, ^uint32(0)},
	} {
		acl = append(acl, byte(e[0]), 0, byte(e[1]), 0, byte(e[2]), byte(e[2]>>8), byte(e[2]>>16), byte(e[2]>>24))
	}
	return acl
}
