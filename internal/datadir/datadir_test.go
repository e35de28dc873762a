package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/config"
)

func TestOwnAddress(t *testing.T) {
	for _, c := range []struct {
		listen, advertise, bound, want string
		guessed                        bool
	}{
		{"10.0.0.1:7946", "", "", "10.0.0.1:7946", false},
		{"10.0.0.1:0", "", "10.0.0.1:5000", "10.0.0.1:5000", false},
		{"0.0.0.0:7946", "gw1.example.com:80", "0.0.0.0:7946", "gw1.example.com:80", false},
		{"[::1]:7946", "", "", "[::1]:7946", false},
	} {
		got, guessed, err := OwnAddress(config.Config{Listen: c.listen, Advertise: c.advertise}, c.bound)
		if err != nil || got != c.want || guessed != c.guessed {
			t.Errorf("%+v: %q %v %v", c, got, guessed, err)
		}
	}
	got, guessed, err := OwnAddress(config.Config{Listen: ":7946"}, "")
	if err != nil || !guessed || strings.HasPrefix(got, ":") || strings.HasPrefix(got, "0.0.0.0") {
		t.Errorf("every interface: %q %v %v", got, guessed, err)
	}
}

// A daemon that starts while a killed one is still flushing waits for the lock. It gives up after
// lockTimeout, because then the other daemon is alive.
func TestStartedWhileTheKilledOneEnds(t *testing.T) {
	d := Dir(t.TempDir())
	killed, err := d.Lock()
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		var running *RunningError
		if _, err := d.LockWhenFree(); !errors.As(err, &running) || time.Since(begun) < lockTimeout {
			t.Errorf("one that lives: %v after %v", err, time.Since(begun))
		}
		go func() {
			time.Sleep(lockTimeout / 2)
			killed.Close()
		}()
		again, err := d.LockWhenFree()
		if err != nil {
			t.Fatal(err)
		}
		again.Close()
	})
}

func TestOneDaemonPerDataDirectory(t *testing.T) {
	d := Dir(t.TempDir())
	first, err := d.Lock()
	if err != nil {
		t.Fatal(err)
	}
	var running *RunningError
	if _, err := d.Lock(); !errors.As(err, &running) || running.PID == "" {
		t.Errorf("second lock: %v", err)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	half := filepath.Join(string(d), "seen.json.new-123") // of a run that was killed
	if err := os.WriteFile(half, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	again, err := d.Lock()
	if err != nil {
		t.Fatal(err)
	}
	again.Close()
	if _, err := os.Stat(half); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("half a file of an earlier life is still there: %v", err)
	}
}

func TestNodeFile(t *testing.T) {
	d := Dir(t.TempDir())
	if _, err := d.ReadNode(); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "gatesync up") {
		t.Errorf("none: %v", err)
	}
	if err := d.WriteNode(NodeFile{Node: "n-0123456789abcdef", Name: "gw1", Cluster: "c-1", Trees: []TreeFile{{Name: "server", ID: "t-1"}}}); err != nil {
		t.Fatal(err)
	}
	var exists *ExistsError
	if err := d.vacant(); !errors.As(err, &exists) || exists.Cluster != "c-1" {
		t.Errorf("vacant: %v", err)
	}
	if err := WriteJSON(d.NodePath(), NodeFile{Format: 99}); err != nil {
		t.Fatal(err)
	}
	if _, err := d.ReadNode(); err == nil || !strings.Contains(err.Error(), "upgrade") {
		t.Errorf("newer format: %v", err)
	}
}

// Claim closes a data directory to other users, even if a package or a mount has made it.
func TestDataDirectoryIsClosed(t *testing.T) {
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	lock, err := Dir(dir).Claim(config.Config{DataDir: dir}, false)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
}

// CloseToOthers closes a directory that an operator has opened, and reports whether it was open.
func TestCloseToOthersDeniesOthersAccess(t *testing.T) {
	dir := Dir(t.TempDir())
	for _, c := range []struct {
		mode    os.FileMode
		wasOpen bool
	}{{0o755, true}, {0o710, true}, {0o700, false}} {
		if err := os.Chmod(string(dir), c.mode); err != nil {
			t.Fatal(err)
		}
		wasOpen, err := dir.CloseToOthers()
		info, serr := os.Stat(string(dir))
		if err != nil || serr != nil || wasOpen != c.wasOpen || info.Mode().Perm() != 0o700 {
			t.Errorf("mode %04o: it was open: %v, and is %v now (%v, %v)", c.mode, wasOpen, info.Mode(), err, serr)
		}
	}
}
