package syncer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/internal/testbed/powercut"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// manyFiles are more than two groups, so that one is placed while the next is staged.
const manyFiles = 2*loop.ApplyMost + 100

// commitMany lets another node add many files, each with its name as its content. The content is here already,
// so that all files come in one Apply.
func commitMany(b *stepBox, h *hub) {
	changes := []manifest.Change{{Path: "many", New: manifest.Entry{Kind: manifest.Dir, Mode: 0o755}}}
	for i := range manyFiles {
		name := fmt.Sprint(i, ".xml")
		ref, err := b.node.store.PutBytes([]byte(name))
		must(b.t, err)
		entry := manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: ref.Size, Digest: ref.Digest}
		changes = append(changes, manifest.Change{Path: manifest.Path("many/" + name), New: entry})
	}
	must(b.t, b.node.store.Flush())
	h.change(b.t, changes...)
}

// The power is cut at even distances while many new files are written. A file that has its name afterwards is whole.
//
//test:medium
func TestPromise_NoTornFile_PowerCutAmongManyNewFiles(t *testing.T) {
	powercut.Need(t)
	cuts := 3
	if os.Getenv("GATESYNC_LONG") != "" {
		cuts = 24
	}

	total := count(t, commitMany)
	for cut := 1; cut <= cuts; cut++ {
		t.Run(fmt.Sprint("cut ", cut), func(t *testing.T) {
			disk := powercut.New(t)
			b, h := prepared(t, disk.Path)
			ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
			defer stop()

			var failed error
			b.boot(&steps{at: total * cut / (cuts + 1), during: disk.During, after: errorfs.ErrCrashed, strike: func() error {
				// Names reach the disk with the journal, which any program may flush.
				disk.During(func() { failed = os.WriteFile(filepath.Join(disk.Path, "other"), nil, 0o644) })
				disk.During(func() { failed = errors.Join(failed, syncPath(filepath.Join(disk.Path, "other"))) })
				failed = errors.Join(failed, disk.Snapshot())
				stop()
				return errorfs.ErrCrashed
			}})
			commitMany(b, h)
			_ = b.s.Settle(ctx) // the cut ends it
			b.down()
			must(t, failed)
			disk.Cut()

			where, _ := b.steps.struck()
			files, _ := filepath.Glob(b.path("many/*"))
			for _, file := range files {
				if got, err := os.ReadFile(file); string(got) != filepath.Base(file) {
					t.Fatalf("at %s: %s has %q: %v", where, file, got, err)
				}
			}

			b.boot(&steps{})
			b.settle()
			converged(t, b, h, where)
			stagedEmpty(t, b.box)
			if last := h.commits[len(h.commits)-1]; last.ID.Node == "b" {
				t.Errorf("at %s: what the cut left was proposed", where)
			}
		})
	}
}
