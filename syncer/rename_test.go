package syncer

import (
	"errors"
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
)

// rename commits a new name for the file at from, as a node does whose user has moved it.
func (h *hub) rename(t *testing.T, from, to string) {
	t.Helper()
	h.mu.Lock()
	n, there := h.tree.Get(manifest.Path(from))
	h.mu.Unlock()
	if !there {
		t.Fatalf("%s is not committed", from)
	}
	h.change(t,
		manifest.Change{Path: manifest.Path(from), Expect: n.Revision},
		manifest.Change{Path: manifest.Path(to), New: n.Entry})
}

// A gateway finds a renamed file under one of its names at each moment.
func TestARenamedFileIsMovedInOneStep(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "old.conf", "x")
	before, err := os.Stat(b.path("old.conf"))
	must(t, err)
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	must(t, err)
	defer unix.Close(fd)
	_, err = unix.InotifyAddWatch(fd, b.root, unix.IN_MOVE|unix.IN_CREATE|unix.IN_DELETE)
	must(t, err)

	h.rename(t, "old.conf", "new.conf")
	b.has("new.conf", "x")
	b.gone("old.conf")
	b.settle()
	after, err := os.Stat(b.path("new.conf"))
	must(t, err)
	if !os.SameFile(before, after) {
		t.Error("the new name has another file, so there was a moment without either")
	}
	if got := eventsOf(t, fd, "new.conf"); !slices.Equal(got, []string{"moved to"}) {
		t.Errorf("events of the new name: %q", got)
	}
	if h.revision() != 2 {
		t.Errorf("%d revisions: the node has proposed its own rename", h.revision())
	}
	stagedEmpty(t, b)
}

// A program that writes to the file at the moment of its rename writes to the new name, as with mv.
func TestAFileIsWrittenWhileItIsRenamed(t *testing.T) {
	t.Parallel()
	var sw errorfs.Switch
	h, b := committedFile(t, &sw, "old", "x")
	sw.Set(once("Rename", "old", func() { b.write("old", "unseen") }))
	h.rename(t, "old", "new")
	h.committed(t, "new", "unseen")
	b.gone("old")
	stagedEmpty(t, b)
}

// A file that another program has put at the old name is none of the rename. The log has
// deleted that name, so the file is saved as a conflict.
func TestAnotherFileTakesTheOldName(t *testing.T) {
	t.Parallel()
	var sw errorfs.Switch
	h, b := committedFile(t, &sw, "old", "x")
	sw.Set(once("Rename", "old", func() {
		b.write("elsewhere~", "unseen")
		must(t, os.Rename(b.path("elsewhere~"), b.path("old")))
	}))
	h.rename(t, "old", "new")
	b.has("new", "x")
	oneConflict(t, b, "old", "unseen")
	stagedEmpty(t, b)
}

// Where a file cannot be renamed, it comes under the new name all the same.
func TestARenameThatFailsIsDoneInTwoSteps(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, errorfs.Func(func(op, _ string) error {
		if op == "Rename" {
			return errors.Join(errors.ErrUnsupported, unix.EXDEV)
		}
		return nil
	}), "old", "x")
	h.rename(t, "old", "new")
	b.has("new", "x")
	b.gone("old")
	stagedEmpty(t, b)
}
