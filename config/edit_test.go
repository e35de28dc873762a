package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

func TestEditKeepsOwnerModeAndSymlink(t *testing.T) {
	dataDir, target := t.TempDir(), filepath.Join(t.TempDir(), "settings.yaml")
	uid, gid := os.Geteuid(), os.Getegid()
	if uid == 0 {
		uid, gid = 1234, 5678
	}
	if err := errors.Join(os.WriteFile(target, []byte("name: gw1\n"), 0o600), os.Chmod(target, 0o640),
		os.Chown(target, uid, gid), os.Symlink(target, Path(dataDir))); err != nil {
		t.Fatal(err)
	}
	if err := AddSSHTargets(dataDir, []string{"edge1:/srv/conf"}); err != nil {
		t.Fatal(err)
	}
	if to, err := os.Readlink(Path(dataDir)); err != nil || to != target {
		t.Errorf("the link leads to %q, %v; want %q", to, err, target)
	}
	var st syscall.Stat_t
	if err := syscall.Stat(target, &st); err != nil {
		t.Fatal(err)
	}
	if int(st.Uid) != uid || int(st.Gid) != gid || st.Mode&0o777 != 0o640 {
		t.Errorf("owner %d:%d, mode %o; want %d:%d, 640", st.Uid, st.Gid, st.Mode&0o777, uid, gid)
	}
	text, err := os.ReadFile(target)
	if err != nil {
		t.Fatal(err)
	}
	if c, err := Parse(text); err != nil || !slices.Equal(c.SSHTargets, []string{"edge1:/srv/conf"}) {
		t.Errorf("the file holds %q, %v; want the new target", text, err)
	}
	if left, err := os.ReadDir(filepath.Dir(target)); err != nil || len(left) != 1 {
		t.Errorf("the directory holds %v, %v; want only the settings", left, err)
	}
}
