package fallback

import (
	"errors"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/gatesync/gatesync/manifest"
)

// A node that joins asks for all content at once, also of nodes that are joining, too.
func TestFetchCostsTheSameForEachBlobHoweverManyWait(t *testing.T) {
	allocated := func(count int) (each uint64) {
		synctest.Test(t, func(t *testing.T) {
			net := newNet(t)
			a := net.node("n-a")
			net.node("n-c")
			net.node("n-d")
			here := net.node("n-b").store.addAll(content(count/2, 40, 1))
			nowhere := net.node("n-e").store.addAll(content(count/2, 41, 2))
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := a.Fetch(testContext(t), slices.Concat(nowhere, here), nil, nodes("n-b", "n-c", "n-d"), nil)
			runtime.ReadMemStats(&after)
			var short *IncompleteError
			if !errors.As(err, &short) || short.Missing != len(nowhere) || !a.store.holds(here) {
				t.Fatalf("of %d blobs: %v", count, err)
			}
			each = (after.TotalAlloc - before.TotalAlloc) / uint64(count)
		})
		return each
	}
	if few, many := allocated(2000), allocated(20_000); many > 2*few {
		t.Errorf("a blob costs %d bytes among few, and %d among many", few, many)
	}
}

func TestManyOrLargeBlobsAreFetchedFromSeveralPeers(t *testing.T) {
	for _, c := range []struct {
		blobs int
		size  int64
		want  int
	}{{0, 0, 1}, {100, 6000, 1}, {300, 6000, 2}, {2000, 6000, 4}, {1, 1 << 30, 1}, {2, 1 << 30, 2}, {3, 4 << 20, 1}, {20, 4 << 20, 4}} {
		queue := slices.Repeat([]*fetchItem{{ref: manifest.BlobRef{Size: c.size}}}, c.blobs)
		if got := peersFor(queue); got != c.want {
			t.Errorf("%d blobs of %d bytes come from %d peers, want %d", c.blobs, c.size, got, c.want)
		}
	}
}
