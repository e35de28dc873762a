package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestMoveStagingInsideKeepsStagedFiles(t *testing.T) {
	root := filepath.Join(t.TempDir(), "conf")
	beside := stagingBeside(root)
	err := errors.Join(os.Mkdir(root, 0o755), os.MkdirAll(beside+"/a", 0o700), os.MkdirAll(beside+"/empty", 0o700),
		os.WriteFile(beside+"/a/file", []byte("edit"), 0o600))
	if err := errors.Join(err, MoveStagingInside(root)); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(root + "/.gatesync/staging/a/file"); string(b) != "edit" {
		t.Errorf("the staged file has %q: %v", b, err)
	}
	for _, gone := range []string{beside, root + "/.gatesync/staging/empty"} {
		if _, err := os.Lstat(gone); err == nil {
			t.Errorf("%s exists", gone)
		}
	}
}
