package syncer

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/powercut"
)

// The files of a release are too many to be flushed one by one on ext4. The records lie on another disk, so that
// saving them does not flush the tree.
//
//test:medium
func TestPromise_NoLoss_PowerCutAfterARelease(t *testing.T) {
	t.Parallel()
	const files = 20
	for name, newDisk := range map[string]func(testing.TB) *powercut.Disk{"ext4": powercut.New, "FUSE": powercut.NewFUSE} {
		for _, author := range []string{"a", "b"} {
			t.Run(name+" from "+author, func(t *testing.T) {
				disk, h := newDisk(t), newHub()
				a, b := newBox(t, h, "a"), newBox(t, h, "b")
				defer b.halt() // before its disk goes
				b.root = filepath.Join(disk.Path, "root")
				must(t, os.Mkdir(b.root, 0o755))
				must(t, syncPath(b.root))

				writer, reader := a, b
				if author == "b" {
					writer, reader = b, a
				}
				for i := range files {
					writer.write(fmt.Sprint("api/", i), fmt.Sprint("API ", i))
				}
				writer.start().settle()
				reader.start().settle()

				b.halt()
				must(t, disk.Snapshot())
				disk.Cut()
				for i := range files {
					if got, err := os.ReadFile(b.path(fmt.Sprint("api/", i))); string(got) != fmt.Sprint("API ", i) {
						t.Fatalf("file %d has %q: %v", i, got, err)
					}
				}
			})
		}
	}
}
