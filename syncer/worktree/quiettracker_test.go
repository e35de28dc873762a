package worktree

import (
	"fmt"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// Where leases do not work, each file of a large tree must rest, and the next
// look at a file comes after the looks at all others. The first look must not be
// forgotten by then, or the tree is never read.
func TestManyFilesRest(t *testing.T) {
	l := newQuietTracker()
	const files, each = 20_000, 2 * time.Millisecond // the time of one look
	now := time.Unix(1_700_000_000, 0)
	round := func(stamp loop.Stamp) (rested int) {
		for i := range files {
			if l.rested(manifest.Path(fmt.Sprint(i)), stamp, now) == nil {
				rested++
			}
			now = now.Add(each)
		}
		return rested
	}
	if n := round(loop.Stamp{Ino: 1}); n > 0 {
		t.Errorf("%d rested at the first sight", n)
	}
	if n := round(loop.Stamp{Ino: 1}); n != files {
		t.Errorf("%d of %d files rested", n, files)
	}
	if n := len(l.files); n > 0 {
		t.Errorf("%d rest still", n)
	}
	// A file without further looks is forgotten in the end.
	round(loop.Stamp{Ino: 2})
	now = now.Add(quietFileTTL)
	for i := range 2 * files {
		_ = l.rested(manifest.Path(fmt.Sprintf("more/%d", i)), loop.Stamp{Ino: 3}, now)
	}
	if n := len(l.files); n != 2*files {
		t.Errorf("%d are remembered", n)
	}
}
