package errorfs

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

// behind opens a root whose calls go through a gate and then to an injector.
func behind(t *testing.T, i Injector) (*vfs.Gate, vfs.FS) {
	t.Helper()
	g := vfs.NewGate(t.TempDir())
	return g, vfs.Behind(g, open(t, i))
}

func TestGatedFSDoesWhatTheFSDoes(t *testing.T) {
	root := openRoot(t)
	if c := root.Capabilities(); !c.Exchange || !c.Leases {
		t.Skip("the filesystem lacks exchange or leases")
	}
	f := vfs.Behind(vfs.NewGate(root.Path()), root)
	if f.Path() != root.Path() || f.Capabilities() != root.Capabilities() {
		t.Error("path or capabilities differ")
	}
	for op, err := range everything(f) {
		if err != nil {
			t.Errorf("%s: %v", op, err)
		}
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
}

// If any operation hangs, its caller gets an error, and so do all later callers. Their
// operations are not started.
func TestGatedFSWhateverHangs(t *testing.T) {
	for _, op := range operations() {
		if slices.Contains([]string{LeaseIntact, LeaseGive}, op) {
			continue // these calls do not go through the gate
		}
		if slices.Contains([]string{"ReadLabel", "WriteLabel", "RemoveMarker"}, op) {
			continue // a root behind a gate has no label, so these ask no file system
		}
		t.Run(op, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := Hang(op)
				var trace Trace
				g, f := behind(t, Chain(&trace, h))
				errs := everything(f)
				// everything ignores the error of the first Close.
				if !errors.Is(errs[op], vfs.ErrHung) && op != FileClose {
					t.Errorf("%s: %v", op, errs[op])
				}
				begun := len(trace.Ops())
				if err := f.Check(); !errors.Is(err, vfs.ErrHung) || len(trace.Ops()) != begun || g.Stuck() != 1 {
					t.Errorf("the next operation: %v, %d stuck, started %q", err, g.Stuck(), trace.Ops()[begun:])
				}
				h.Release()
				synctest.Wait()
				if err := f.Check(); err != nil || g.Stuck() != 0 {
					t.Errorf("after it has come back: %v, %d stuck", err, g.Stuck())
				}
			})
		})
	}
}
