package syncer

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"

	"github.com/gatesync/gatesync/syncer/loop"
)

// The root is a link that was just switched to an empty directory.
// The operator's command comes before anything else has looked at the root.
func TestNoticeFindsAReplacedRoot(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b")
	link := func(to string) {
		must(t, os.MkdirAll(b.root+"."+to, 0o755))
		must(t, os.Symlink(b.root+"."+to, b.root+".link"))
		must(t, os.Rename(b.root+".link", b.root))
	}
	must(t, os.Remove(b.root))
	link("v1")
	b.start()
	for _, f := range []string{"f", "g"} { // removing the only file would be an ordinary deletion
		b.write(f, "old")
		h.committed(t, f, "old")
	}
	b.settle()
	b.halt() // saves the records, from which the node knows that the root had files
	b.start()
	b.settle()
	link("v2")
	must(t, b.s.Notice(ctxOf(t)))
	if n, err := b.s.Rule(ctxOf(t), loop.Restore); n != 1 || err != nil { // the root as a whole
		t.Fatalf("restored %d, %v", n, err)
	}
	b.has("f", "old")
	must(t, b.s.Notice(ctxOf(t))) // also of a root that is there
}

// Files were deleted a moment ago, so the guard has not judged the deletions yet.
func TestNoticeWaitsForTheDeletionGuard(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b").start()
	for i := range 30 {
		b.write(fmt.Sprint("d/f", i), fmt.Sprint(i))
	}
	h.committed(t, "d/f29", "29")
	b.settle()
	must(t, os.RemoveAll(b.path("d")))
	must(t, b.s.Notice(ctxOf(t)))
	if n := noted(t, b)["d/f7"]; n.Guard != loop.GuardMassDelete {
		t.Errorf("it is not held: %+v", n)
	}
	noDeletions(t, h)
}

// A command waits for a look for the root that began after the command came.
func TestRootLooksAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var looks rootLooks
		found := false
		looks.begin() // under way when the caller comes, so it may have seen an older state
		returned := make(chan error, 1)
		go func() { returned <- looks.wait(t.Context(), nil, looks.count()+1, func() bool { return found }) }()
		synctest.Wait()
		looks.end()
		synctest.Wait()
		select {
		case <-returned:
			t.Error("an earlier look ended the wait")
		default:
		}
		looks.begin()
		looks.end()
		if err := <-returned; err != nil {
			t.Error(err)
		}
	})
}
