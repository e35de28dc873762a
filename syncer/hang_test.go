package syncer

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
)

// onMount puts a box's tree on a mount whose operations can hang one by one.
func (b *box) onMount() (*vfs.Gate, *errorfs.Switch) {
	gate, faults := vfs.NewGate(b.root).WithPatience(500*time.Millisecond, time.Second), &errorfs.Switch{}
	b.change = func(c *Config) {
		c.OpenRoot = func() (vfs.FS, error) {
			r, err := vfs.OpenRoot(b.root, vfs.Options{})
			if err != nil {
				return nil, err
			}
			return vfs.Behind(gate, errorfs.Wrap(r, faults)), nil
		}
	}
	// An abandoned call continues when the hang ends. It must not write while the
	// directory is being removed.
	b.t.Cleanup(func() { b.until("what was stuck has come back", func() bool { return gate.Stuck() == 0 }) })
	return gate, faults
}

// hangable returns operations that every tree needs all the time. Each may be the
// one in which a mount hangs.
func hangable() []string {
	some := []string{"Check", "ReadDir", "Lstat", errorfs.FileRead, errorfs.WFileWrite, "LinkOut", "Replace", "TakeOut", "SyncDir"}
	if os.Getenv("GATESYNC_LONG") == "" {
		return some
	}
	return append(some, "ReadMarker", "Open", errorfs.FileStat, errorfs.FileClose, "Free", "Create", errorfs.WFileSync,
		errorfs.WFileTimes, errorfs.WFileClose, "Place", "RemoveStaged", "SyncFile")
}

// countedHang counts the calls that hang.
type countedHang struct {
	*errorfs.Hanging
	op     string
	inside atomic.Int32
}

func (h *countedHang) Op(op, p string) error {
	if op == h.op {
		h.inside.Add(1)
		defer h.inside.Add(-1)
	}
	return h.Hanging.Op(op, p)
}

// disturb causes work of every kind.
func disturb(t *testing.T, h *hub, b *box, round string) {
	b.write("mine-"+round, "written here")
	h.put(t, "from-elsewhere-"+round, "new")
	h.put(t, "changed", "by "+round)
	h.drop(t, "deleted-"+round)
	b.s.scanner.request("")
}

// A mount hangs in any operation while there is work. Status answers at once and
// names the hang, no calls pile up, nothing counts as deleted, and all work is
// done when the mount is back.
func TestPromise_Converge_MountHangs(t *testing.T) {
	t.Parallel()
	for _, op := range hangable() {
		t.Run(op, func(t *testing.T) {
			t.Parallel()
			h := newHub()
			b := newBox(t, h, "a")
			gate, faults := b.onMount()
			for _, p := range []string{"changed", "deleted-1", "deleted-2"} {
				b.write(p, "before")
			}
			b.start()
			b.until("it has settled", func() bool { // on a busy machine a working mount may seem to hang, too
				return b.s.Settle(ctxOf(t)) == nil
			})
			h.committed(t, "deleted-2", "before")
			hang := &countedHang{Hanging: errorfs.Hang(op), op: op}
			faults.Set(hang)
			disturb(t, h, b, "1")
			select {
			case <-hang.Entered():
			case <-time.After(time.Minute):
				t.Fatalf("%s is never called", op)
			}
			b.until("status names the hang", func() bool {
				begun := time.Now()
				st, err := b.s.Status(context.Background())
				if took := time.Since(begun); took > time.Minute || err != nil {
					t.Fatalf("status took %s: %v", took, err)
				}
				b.s.scanner.request("")
				return strings.Contains(st.Loop.RootLost, "does not answer")
			})
			time.Sleep(time.Second) // each call that was inside when the hang began times out
			b.until("each has", func() bool { return gate.Stuck() == int(hang.inside.Load()) })
			stuck := gate.Stuck()
			disturb(t, h, b, "2")
			// On a busy machine a working call may seem to hang for a moment, or
			// enter the hang late. Only calls that pile up do so in each round.
			for round := 1; ; round++ {
				for i := range 200 {
					b.s.Hint(manifest.Path(fmt.Sprint("hint-", i)))
				}
				time.Sleep(700 * time.Millisecond) // the time of many retries, because no event shows that no call comes
				n := gate.Stuck()
				if n <= stuck {
					break
				}
				if n > 8 || round == 3 {
					t.Errorf("%d calls are stuck, and %d before", n, stuck)
					break
				}
				stuck = n
			}
			hang.Release()
			for _, round := range []string{"1", "2"} {
				b.has("from-elsewhere-"+round, "new")
				b.gone("deleted-" + round)
				h.committed(t, "mine-"+round, "written here")
			}
			b.has("changed", "by 2")
			b.until("it has settled again", func() bool { return b.s.Settle(ctxOf(t)) == nil })
			if c := conflictsOf(t, b); len(c) != 0 {
				t.Errorf("conflicts %+v", c)
			}
		})
	}
}

// A Syncer ends in time while its mount hangs in any operation.
func TestPromise_Available_EndsWhileTheMountHangs(t *testing.T) {
	t.Parallel()
	for _, op := range hangable() {
		t.Run(op, func(t *testing.T) {
			t.Parallel()
			h := newHub()
			b := newBox(t, h, "a")
			gate, faults := b.onMount()
			gate.WithPatience(time.Hour, time.Hour) // only the end of the Syncer may stop the waiting
			for _, p := range []string{"changed", "deleted-1"} {
				b.write(p, "before")
			}
			b.start()
			b.settle()
			hang := errorfs.Hang(op)
			faults.Set(hang)
			defer hang.Release()
			disturb(t, h, b, "1")
			select {
			case <-hang.Entered():
			case <-time.After(time.Minute):
				t.Fatalf("%s is never called", op)
			}
			begun := time.Now()
			gate.Hurry()
			b.stop()
			<-b.done
			_ = b.s.Close() // the records must close; the root may fail to
			b.stop = nil
			if took := time.Since(begun); took > 2*time.Minute {
				t.Errorf("it took %s", took)
			}
		})
	}
}

// A mount hangs from the start, and Run waits for it.
func TestPromise_Available_MountHangsFromTheStart(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "a")
	_, faults := b.onMount()
	hang := errorfs.Hang("ReadMarker")
	faults.Set(hang)
	b.write("x", "1")
	begun := time.Now()
	b.start()
	t.Logf("opening took %s", time.Since(begun))
	b.until("status names it", func() bool {
		st, err := b.s.Status(context.Background())
		return err == nil && strings.Contains(st.Loop.RootLost, "does not answer")
	})
	hang.Release()
	h.committed(t, "x", "1")
}

// An opened root is useless for good (its handle is stale, or its mount was
// removed by force) although its path is fine. It must be opened again.
func TestPromise_Converge_StaleRootIsOpenedAnew(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "a")
	var first errorfs.Switch
	var opened atomic.Int32
	b.change = func(c *Config) {
		c.OpenRoot = func() (vfs.FS, error) {
			r, err := vfs.OpenRoot(b.root, vfs.Options{})
			if opened.Add(1) > 1 || err != nil {
				return r, err
			}
			return errorfs.Wrap(r, &first), nil
		}
	}
	b.write("x", "1")
	b.start()
	b.settle()
	stale := fmt.Errorf("%w (%w)", vfs.ErrRootMissing, unix.ESTALE)
	first.Set(errorfs.Always("", stale))
	b.write("x", "2")
	h.put(t, "y", "new")
	b.has("y", "new")
	h.committed(t, "x", "2")
	if opened.Load() < 2 {
		t.Error("it was not opened anew")
	}
}
