package vfs

import (
	"os"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/powercut"
)

//test:medium
func TestOnlyKnownFileSystemsAreFlushedTogether(t *testing.T) {
	for dir, want := range map[string]bool{powercut.New(t).Path: SyncFSReportsErrors(), powercut.NewFUSE(t).Path: false} {
		f, err := os.Open(dir)
		ok(t, err)
		if got := CanFlushTogether(f); got != want {
			t.Errorf("%s: %v, not %v", dir, got, want)
		}
		ok(t, f.Close())
	}
}
