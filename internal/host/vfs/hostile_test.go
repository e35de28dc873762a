package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"golang.org/x/sys/unix"
)

// The tests here act as the gateway's user. This user owns the tree and the directory above it,
// plants links there, and swaps files that the daemon has just looked at.

// victim makes a directory outside of the tree that the daemon may not change.
func victim(t *testing.T) (dir string, unchanged func()) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "victim")
	ok(t, os.Mkdir(dir, 0o755))
	ok(t, os.WriteFile(filepath.Join(dir, "file"), []byte("mine"), 0o640))
	look := func() (all [2]Stat, names int) {
		for i, p := range []string{dir, filepath.Join(dir, "file")} {
			var st unix.Stat_t
			ok(t, unix.Stat(p, &st))
			all[i] = statOf(&st)
			all[i].CTime, all[i].Nlink = 0, 0 // a rename of the directory changes them
		}
		list, err := os.ReadDir(dir)
		ok(t, err)
		return all, len(list)
	}
	before, n := look()
	return dir, func() {
		t.Helper()
		if after, m := look(); after != before || m != n {
			t.Errorf("changed outside of the tree: %+v with %d names, was %+v with %d", after, m, before, n)
		}
	}
}

func TestStagingFollowsNoPlantedLink(t *testing.T) {
	for _, node := range []string{"", "n-1"} {
		t.Run("node "+node, func(t *testing.T) {
			dir, unchanged := victim(t)
			root := filepath.Join(t.TempDir(), "tree")
			ok(t, os.Mkdir(root, 0o755))
			ok(t, os.Symlink(dir, filepath.Join(filepath.Dir(root), ".gatesync-tree")))
			r, err := OpenRoot(root, Options{Node: node})
			ok(t, err)
			defer r.Close()
			if want := filepath.Join(root, ".gatesync", "staging", node); r.Staging() != want {
				t.Errorf("staging in %s, want %s", r.Staging(), want)
			}
			unchanged()

			root = filepath.Join(t.TempDir(), "tree")
			ok(t, os.Mkdir(root, 0o755))
			ok(t, os.WriteFile(filepath.Join(filepath.Dir(root), ".gatesync-tree"), nil, 0o644))
			ok(t, os.Symlink(dir, filepath.Join(root, ".gatesync")))
			if r, err := OpenRoot(root, Options{Node: node}); err == nil {
				t.Errorf("opened with staging in %s", r.Staging())
				_ = r.Close()
			}
			unchanged()
		})
	}
}

// A directory takes the place of the new staging directory before it is opened.
func TestStagingLeavesASwappedDirectoryAlone(t *testing.T) {
	dir, unchanged := victim(t)
	root := filepath.Join(t.TempDir(), "tree")
	ok(t, os.Mkdir(root, 0o755))
	ok(t, os.Chmod(filepath.Dir(root), 0o777))
	beside := filepath.Join(filepath.Dir(root), ".gatesync-tree")
	swapped := false
	r, err := OpenRoot(root, Options{pause: func() {
		if !swapped {
			swapped = true
			ok(t, errors.Join(os.Remove(beside), os.Rename(dir, beside)))
		}
	}})
	foreign := (*ForeignStagingError)(nil)
	if !errors.As(err, &foreign) || foreign.Path != beside {
		t.Errorf("OpenRoot: %v", err)
	}
	if err == nil {
		_ = r.Close()
	}
	ok(t, os.Rename(beside, dir))
	unchanged()
}

func TestStagingOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, to give a directory to another user")
	}
	root := filepath.Join(t.TempDir(), "tree")
	beside := filepath.Join(filepath.Dir(root), ".gatesync-tree")
	ok(t, errors.Join(os.Mkdir(root, 0o755), os.Mkdir(beside, 0o700), os.Chown(beside, 65534, 65534)))
	edit := filepath.Join(beside, "edit")
	ok(t, os.WriteFile(edit, []byte("the only copy"), 0o600))
	_, err := OpenRoot(root, Options{})
	foreign := (*ForeignStagingError)(nil)
	if !errors.As(err, &foreign) || foreign.UID != 65534 {
		t.Fatalf("with an edit in it: %v", err)
	}
	// An empty directory, as a daemon of another user leaves it, is replaced.
	ok(t, os.Remove(edit))
	r, err := OpenRoot(root, Options{})
	ok(t, err)
	defer r.Close()
	if fi, err := os.Stat(beside); err != nil || r.Staging() != beside || fi.Mode().Perm() != 0o700 {
		t.Errorf("staging in %s: %v %v", r.Staging(), fi, err)
	}
}

// If an operator's chmod -R has opened the staging directory to other users, OpenRoot closes it
// again. It does so because no other user can have put the directory there.
func TestStagingIsClosedAgain(t *testing.T) {
	r := open(t)
	stage(t, r, "left", "x")
	ok(t, r.Close())
	ok(t, os.Chmod(r.Staging(), 0o755))
	ok(t, os.Chmod(filepath.Dir(r.path), 0o755))
	r, err := OpenRoot(r.path, Options{})
	ok(t, err)
	defer r.Close()
	if fi, err := os.Stat(r.Staging()); err != nil || fi.Mode().Perm() != 0o700 {
		t.Errorf("%v %v", fi, err)
	}
	if got := readStaged(t, r, "left"); got != "x" {
		t.Errorf("read %q", got)
	}
}

// swap runs act once, between a look and the change that relies on it.
func swap(r *Root, act func()) {
	r.pause = func() { r.pause = nil; act() }
}

func TestSwappedBetweenLookAndChange(t *testing.T) {
	t.Run("Mkdir", func(t *testing.T) {
		dir, unchanged := victim(t)
		r := open(t)
		made := filepath.Join(r.path, "d")
		for _, bad := range []func() error{
			func() error { return os.Rename(dir, made) },
			func() error { return os.Symlink(dir, made) },
		} {
			swap(r, func() { ok(t, errors.Join(os.Remove(made), bad())) })
			checkErrorIs(t, "Mkdir", r.Mkdir("d", 0o700), ErrChanged)
			if fi, err := os.Lstat(made); err == nil && fi.IsDir() {
				ok(t, os.Rename(made, dir))
			}
			unchanged()
			_ = os.Remove(made)
		}
	})
	t.Run("Nudge", func(t *testing.T) {
		r := open(t)
		write(t, r, "f", "his")
		write(t, r, "other", "root's")
		ok(t, os.Chmod(filepath.Join(r.path, "f"), 0o777|fs.ModeSetuid))
		ok(t, os.Chmod(filepath.Join(r.path, "other"), 0o600))
		swap(r, func() { ok(t, os.Rename(filepath.Join(r.path, "other"), filepath.Join(r.path, "f"))) })
		ok(t, r.Nudge("f"))
		if st, err := r.Lstat("f"); err != nil || st.Mode != 0o600 {
			t.Errorf("mode %o %v", st.Mode, err)
		}
	})
	t.Run("TakeOut", func(t *testing.T) {
		r := open(t)
		write(t, r, "f", "file")
		write(t, r, "d/inner", "kept")
		swap(r, func() {
			ok(t, errors.Join(os.Remove(filepath.Join(r.path, "f")), os.Rename(filepath.Join(r.path, "d"), filepath.Join(r.path, "f"))))
		})
		checkErrorIs(t, "TakeOut", r.TakeOut("f", "out"), ErrIsDir)
		if got := read(t, r, "f/inner"); got != "kept" {
			t.Errorf("read %q", got)
		}
	})
}

// While the daemon works, a user swaps the directory, the link and the file under the
// names that it uses. Nothing outside of the tree changes, whatever each call returns.
func TestSwapperNeverReachesOutside(t *testing.T) {
	eachWalk(t, func(t *testing.T, r *Root) {
		dir, unchanged := victim(t)
		stop, done := make(chan struct{}), make(chan struct{})
		at := filepath.Join(r.path, "x")
		go func() {
			defer close(done)
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				_ = removeClosed(at)
				switch i % 4 {
				case 0:
					_ = os.Symlink(dir, at)
				case 1:
					_ = os.Mkdir(at, 0o755)
					_ = os.WriteFile(filepath.Join(at, "file"), []byte("his"), 0o644)
				case 2:
					_ = os.Symlink(filepath.Join(dir, "file"), at)
				case 3:
					_ = os.WriteFile(at, []byte("his"), 0o666)
				}
			}
		}()
		n := 0
		for name, op := range changes(r) {
			for range 100 {
				n++
				ok(t, errors.Join(removeClosed(filepath.Join(r.Staging(), "s")), removeClosed(filepath.Join(r.Staging(), "out"))))
				stage(t, r, "s", "staged")
				for _, p := range []manifest.Path{"x", "x/file", "x/new"} {
					_ = op(p)
				}
			}
			if t.Failed() {
				t.Fatal("after ", name)
			}
		}
		close(stop)
		<-done
		ok(t, removeClosed(at))
		unchanged()
		if n == 0 {
			t.Fatal("no operation was tried")
		}
	})
}

// removeClosed removes the file or directory at path. An operation can have taken the
// permissions of a directory with a file in it. An ordinary user can only empty it after a chmod.
func removeClosed(path string) error {
	if fd, err := unix.Open(path, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0); err == nil {
		err = os.Chmod(procPath(fd), 0o700)
		if err = errors.Join(err, unix.Close(fd)); err != nil {
			return err
		}
	}
	return os.RemoveAll(path)
}

// changes returns the operations on a path of the tree, including those that only read.
func changes(r *Root) map[string]func(p manifest.Path) error {
	closed := func(f File, err error) error {
		if err == nil {
			_, _ = f.Read(make([]byte, 8))
			_ = f.Close()
		}
		return err
	}
	return map[string]func(p manifest.Path) error{
		"Lstat":     func(p manifest.Path) error { _, err := r.Lstat(p); return err },
		"ReadKinds": func(p manifest.Path) error { _, err := r.ReadKinds(p); return err },
		"ReadDir":   func(p manifest.Path) error { _, err := r.ReadDir(p); return err },
		"Readlink":  func(p manifest.Path) error { _, err := r.Readlink(p); return err },
		"Open":      func(p manifest.Path) error { return closed(r.Open(p)) },
		"OpenFresh": func(p manifest.Path) error { return closed(r.OpenFresh(p)) },
		"Refresh":   r.Refresh,
		"Exchange":  func(p manifest.Path) error { return r.Exchange("s", p) },
		"Place":     func(p manifest.Path) error { return r.Place("s", p) },
		"PlaceNew":  func(p manifest.Path) error { _, err := r.PlaceNew("s", p); return err },
		"Replace":   func(p manifest.Path) error { return r.Replace("s", p) },
		"TakeOut":   func(p manifest.Path) error { return r.TakeOut(p, "out") },
		"Rename":    func(p manifest.Path) error { return r.Rename(p, "renamed") },
		"LinkOut":   func(p manifest.Path) error { return r.LinkOut(p, "out") },
		"Mkdir":     func(p manifest.Path) error { return r.Mkdir(p, 0o700) },
		"Rmdir":     r.Rmdir,
		"Chmod": func(p manifest.Path) error {
			st, err := r.Lstat(p)
			if err != nil {
				return err
			}
			return r.Chmod(p, st, 0o600)
		},
		"SyncDir":  r.SyncDir,
		"SyncFile": r.SyncFile,
		"Nudge":    r.Nudge,
	}
}
