package errorfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

// noFlags is a file system that refuses the flags of renameat2, as older ZFS does.
func noFlags() Injector { return Always("RenameFlags", syscall.EINVAL) }

// twoDirs makes the directories a and b, each with a file that holds its name.
func twoDirs(t *testing.T) (a, b string) {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"a", "b"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name, "file"), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "a"), filepath.Join(dir, "b")
}

func checkContent(t *testing.T, dir, want string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(dir, "file")); err != nil || string(got) != want {
		t.Errorf("%s holds %q (%v), want %q", dir, got, err, want)
	}
}

func TestExchangeWithAndWithoutFlags(t *testing.T) {
	for name, inject := range map[string]Injector{"flags": On("none", "", nil), "no flags": noFlags()} {
		t.Run(name, func(t *testing.T) {
			a, b := twoDirs(t)
			if err := (vfs.Renamer{Before: inject.Op}).Exchange(a, b); err != nil {
				t.Fatal(err)
			}
			checkContent(t, a, "b")
			checkContent(t, b, "a")
			if left, err := os.ReadDir(filepath.Dir(a)); err != nil || len(left) != 2 {
				t.Errorf("left behind: %v %v", left, err)
			}
		})
	}
}

// After a crash before any of the renames, FinishExchange leaves both directories, each under
// one of the two names.
func TestExchangeIsFinishedAfterACrash(t *testing.T) {
	for n := 1; n <= 4; n++ {
		t.Run(fmt.Sprint("before step ", n), func(t *testing.T) {
			a, b := twoDirs(t)
			err := (vfs.Renamer{Before: Chain(Crash(n+1), noFlags()).Op}).Exchange(a, b)
			if crashed := errors.Is(err, ErrCrashed); crashed != (n < 4) {
				t.Fatalf("Exchange: %v", err)
			}
			for range 2 { // a second run changes nothing
				if err := (vfs.Renamer{}).FinishExchange(a, b); err != nil {
					t.Fatal(err)
				}
			}
			if n <= 2 {
				checkContent(t, a, "a")
				checkContent(t, b, "b")
			} else {
				checkContent(t, a, "b")
				checkContent(t, b, "a")
			}
		})
	}
}

func TestRenameNewWithAndWithoutFlags(t *testing.T) {
	for name, inject := range map[string]Injector{"flags": On("none", "", nil), "no flags": noFlags()} {
		t.Run(name, func(t *testing.T) {
			a, b := twoDirs(t)
			r := vfs.Renamer{Before: inject.Op}
			if err := r.RenameNew(a, b); !errors.Is(err, fs.ErrExist) {
				t.Errorf("onto a directory: %v", err)
			}
			checkContent(t, b, "b")
			if err := r.RenameNew(a, a+"2"); err != nil {
				t.Fatal(err)
			}
			checkContent(t, a+"2", "a")
			if err := r.RenameNew(a, a+"3"); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("of nothing: %v", err)
			}
		})
	}
}
