package realpath

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOf(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	if err := errors.Join(os.MkdirAll("releases/1", 0o750), os.Symlink("releases/1", "current")); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"/":                       "/",
		".":                       dir,
		"current/":                dir + "/releases/1",
		"current/../2":            dir + "/releases/2",
		dir + "/current/new/file": dir + "/releases/1/new/file",
	} {
		if got := Of(path); got != want {
			t.Errorf("%s is %s, want %s", path, got, want)
		}
	}
}
