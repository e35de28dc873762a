package syncer

import (
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// A gateway sees a part of a group until its last file is in place. Freeing the old files takes
// longer than all the rest, so it must come afterwards.
func TestOldFilesAreFreedWhenTheWholeGroupIsInPlace(t *testing.T) {
	t.Parallel()
	const files = 40
	h := newHub()
	b := newBox(t, h, "b")
	var replaced, freed, early atomic.Int32
	b.inject = errorfs.Func(func(op, name string) error {
		switch {
		case op == "Replace":
			replaced.Add(1)
		case op == "RemoveStaged" && strings.HasSuffix(name, "~"):
			if replaced.Load() < files {
				early.Add(1)
			}
			freed.Add(1)
		}
		return nil
	})
	b.start()
	for before, content := range []string{"old", "new"} {
		ref, err := b.node.store.PutBytes([]byte(content))
		must(t, err)
		var changes []manifest.Change
		for i := range files {
			changes = append(changes, manifest.Change{
				Path: manifest.Path(fmt.Sprint("f", i)), Expect: manifest.Revision(before),
				New: manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: ref.Size, Digest: ref.Digest, MTime: 1e9},
			})
		}
		b.halt() // a look that is under way would take its path out of the group
		h.change(t, changes...)
		b.start()
		b.settle()
		for _, c := range changes {
			b.has(string(c.Path), content)
		}
	}
	if early.Load() != 0 || freed.Load() != files {
		t.Errorf("%d of %d old files were freed, %d of them before the last new one was in place", freed.Load(), files, early.Load())
	}
	if left := stagedNames(t, b); len(left) > 0 {
		t.Errorf("left in the staging directory: %v", left)
	}
}

func TestRecordsAreJoinedInTheirOrder(t *testing.T) {
	record := func(paths ...manifest.Path) (r loop.Record) {
		for _, p := range paths {
			r.Updates = append(r.Updates, loop.Update{Path: p})
		}
		return r
	}
	got := joinRecords([]loop.Effect{record("b"), record("a", "b"), loop.Follow{Revision: 3}, record("c")})
	if want := []loop.Effect{record("b", "a", "b"), loop.Follow{Revision: 3}, record("c")}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
