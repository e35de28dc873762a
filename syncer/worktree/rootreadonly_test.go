package worktree

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

func TestReadOnlyPartIsTheVolume(t *testing.T) {
	root := t.TempDir()
	volume := filepath.Join(root, "conf", "volume")
	if err := os.MkdirAll(filepath.Join(volume, "below"), 0o755); err != nil {
		t.Fatal(err)
	}

	if err := unix.Mount(volume, volume, "", unix.MS_BIND, ""); err != nil {
		t.Skipf("needs the right to mount: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(volume, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	if err := unix.Mount("", volume, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
		t.Fatal(err)
	}

	for p, want := range map[manifest.Path]string{"conf/volume/below/new.xml": volume, "conf/volume": volume, "conf/new.xml": root} {
		if got := readOnlyPart(root, p); got != want {
			t.Errorf("for %s it names %s, want %s", p, got, want)
		}
	}
	if got := readOnlyPart(volume, "below/new.xml"); got != volume {
		t.Errorf("for a tree that is read-only as a whole it names %s", got)
	}
}
