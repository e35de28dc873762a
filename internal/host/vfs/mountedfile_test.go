package vfs

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// A single file that is mounted over another one is told from it, by its name and by an
// open descriptor alike.
func TestVolumeTellsAMountedFile(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"below", "above", "plain"} {
		if err := os.WriteFile(dir+"/"+name, []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := unix.Mount(dir+"/above", dir+"/below", "", unix.MS_BIND, ""); err != nil {
		t.Skipf("needs the right to mount: %v", err)
	}
	defer func() { _ = unix.Unmount(dir+"/below", unix.MNT_DETACH) }()
	top, err := openDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer top.close()
	for name, want := range map[string]int64{"below": 1, "above": 0, "plain": 0} {
		err := top.do(func(fd int) error {
			byName, err := lstatat(fd, name)
			if err != nil {
				return err
			}
			file, err := new(Root).openFile(fd, name)
			if err != nil {
				return err
			}
			defer file.Close()
			opened, err := file.Stat()
			if byName.Volume != want || opened != byName || byName.Kind != manifest.File {
				t.Errorf("%s: by its name %+v, opened %+v, want volume %d", name, byName, opened, want)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// statx and fstatat must say the same, because both are in use.
func TestStatxSaysTheSame(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink("x", dir+"/link"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"/", "/proc/self/exe", "/dev/null", "/etc/passwd", dir, dir + "/link"} {
		var old unix.Stat_t
		if err := unix.Lstat(name, &old); err != nil {
			t.Fatal(err)
		}
		st, _, err := statAt(unix.AT_FDCWD, name, unix.AT_SYMLINK_NOFOLLOW)
		if st.Volume = 0; err != nil || st != statOf(&old) {
			t.Errorf("%s: %+v, want %+v (%v)", name, st, statOf(&old), err)
		}
	}
}
