package worktree

import (
	"testing"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// An operator can read in which way a file differs from the expected one.
func TestWhatDiffersIsNamed(t *testing.T) {
	was := vfs.Stat{Kind: manifest.File, Ino: 1, Size: 2, MTime: 3, Mode: 0o644}
	is := vfs.Stat{Kind: manifest.File, Ino: 1, Size: 5, MTime: 4, Mode: 0o644}
	if got := differences(was, is); got != "size 5, was 2; mtime 4, was 3" || differences(was, was) != "" {
		t.Error(got)
	}
}
