package fallback

import (
	"context"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// If the maker of a delta is cancelled while it finds out that the delta would be too
// long, it leaves no entry that makes others try again for ever.
func TestCancelledDeltaLeavesNoEntry(t *testing.T) {
	store := newMemStore("s-a")
	d := newDeltaCache(store)
	defer d.shutdown()
	both := content(2, 8<<10, 7) // nothing in common
	old, ref := store.add(both[0]), store.add(both[1])
	ctx, cancel := context.WithCancel(t.Context())
	store.onOpen = func(_ manifest.Digest, r Reader) Reader {
		cancel()
		return r
	}
	if m := d.get(ctx, ref, old.Digest); m != nil {
		t.Fatal("a delta of what has nothing in common")
	}
	next, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	if m := d.get(next, ref, old.Digest); m != nil || next.Err() != nil {
		t.Fatalf("%v, %v", m, next.Err())
	}
}

// readCounter counts the reads of a blob, and cancels the maker at the first one.
type readCounter struct {
	Reader
	n      *int
	cancel context.CancelFunc
}

func (c readCounter) ReadAt(b []byte, off int64) (int, error) {
	*c.n++
	c.cancel()
	return c.Reader.ReadAt(b, off)
}

// Close waits for the makers of deltas. So they must also stop while they read a large
// old version.
func TestCloseStopsReadingTheBase(t *testing.T) {
	store := newMemStore("s-a")
	d := newDeltaCache(store)
	defer d.shutdown()
	e := edit(20<<20, 8)
	old := store.add(e.old)
	store.add(e.content)
	ctx, cancel := context.WithCancel(t.Context())
	reads := 0
	store.onOpen = func(d manifest.Digest, r Reader) Reader {
		if d == old.Digest {
			r = readCounter{r, &reads, cancel}
		}
		return r
	}
	if m := d.get(ctx, e.ref, old.Digest); m != nil || reads != 1 {
		t.Errorf("%v, %d reads", m, reads)
	}
}

// Deltas that were made for a running Spread stay in the cache, because on a slow line
// everything before them takes long.
func TestDeltasStayWhileTheirSpreadRuns(t *testing.T) {
	store := newMemStore("s-a")
	d := newDeltaCache(store)
	defer d.shutdown()
	e := edit(5<<20, 9)
	old := store.add(e.old)
	store.add(e.content)
	d.retainers.Add(1)
	d.release(d.get(t.Context(), e.ref, old.Digest))
	d.forgetAll()
	m := d.ready(t.Context(), e.ref, old.Digest)
	if d.release(m); m == nil {
		t.Fatal("forgotten")
	}
	d.retainers.Add(-1)
	d.forgetAll()
	if d.ready(t.Context(), e.ref, old.Digest) != nil {
		t.Fatal("kept for nobody")
	}
}

// To continue a very large blob, its first part is digested first. That may take longer
// than a silent peer is waited for.
func TestDigestingTheFirstPartIsNoStall(t *testing.T) {
	for _, way := range []string{"fetch", "push"} {
		t.Run(way, inVirtualTime(func(t *testing.T) {
			net := newNet(t)
			a, b := net.node("n-a", withLimits(shortLimits())), net.node("n-b", withLimits(shortLimits()))
			c := content(1, 20<<20, 10)[0]
			ref := a.store.add(c)
			b.store.partial[ref.Digest] = c[:2<<20]
			b.store.onRest = func(manifest.BlobRef) { <-time.After(2 * shortLimits().stallTimeout) }
			var err error
			if way == "fetch" {
				err = b.Fetch(testContext(t), []manifest.BlobRef{ref}, nil, nodes("n-a"), nil)
			} else {
				_, err = a.Spread(testContext(t), []manifest.BlobRef{ref}, nil, nodes("n-b"), all(2))
			}
			if err != nil || !b.store.Has(ref.Digest) {
				t.Fatal(err)
			}
			if s := a.Stats(); s.Sent.Wire+s.Served.Wire != ref.Size-2<<20 {
				t.Errorf("%+v", s)
			}
		}))
	}
}
