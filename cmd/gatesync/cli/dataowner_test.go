package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestRootLeavesItsNewFilesToTheNodesUser(t *testing.T) {
	const user = 61001
	a := &app{dataDir: t.TempDir()}
	in := func(name string) string { return filepath.Join(a.dataDir, name) }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.WriteFile(in("node.json"), nil, 0o600))
	must(os.WriteFile(in("gatesync.yaml"), nil, 0o644))
	if os.Geteuid() != 0 {
		t.Skip("only root can change owners")
	}
	must(os.Chown(in("node.json"), user, user))

	older := filepath.Join(t.TempDir(), "older")
	must(os.WriteFile(older, nil, 0o600))
	time.Sleep(20 * time.Millisecond) // the clock that dates files moves in ticks

	err := a.keepDataOwner(func() error {
		must(os.Rename(older, in("moved")))
		must(os.Mkdir(in("raft"), 0o700))
		must(os.WriteFile(in("raft/log"), nil, 0o600))
		for name, link := range map[string]func(string, string) error{"hard": os.Link, "symbolic": os.Symlink} {
			outside := filepath.Join(t.TempDir(), name)
			must(os.WriteFile(outside, nil, 0o600))
			must(link(outside, in(name)))
		}
		return fs.ErrClosed
	})
	if !errors.Is(err, fs.ErrClosed) {
		t.Errorf("the command's error has become %v", err)
	}

	for name, want := range map[string]uint32{"raft": user, "raft/log": user, "gatesync.yaml": 0, "moved": 0, "hard": 0, "symbolic": 0} {
		var got syscall.Stat_t
		must(syscall.Stat(in(name), &got))
		if got.Uid != want {
			t.Errorf("%s belongs to user %d, want %d", name, got.Uid, want)
		}
	}
}
