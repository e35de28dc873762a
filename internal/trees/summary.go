package trees

import (
	"context"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// summary has figures about the entries that the disk of a tree agrees with.
type summary struct {
	Digest         manifest.Digest
	Entries, Files int
	Bytes          int64
}

// digests has the digest of each directory of a tree, as of the last summary.
type digests struct {
	mu sync.Mutex
	at uint64 // see loop.Agreed
	of map[manifest.Path]manifest.Digest

	last *summary // nil: there was none yet
}

// Summary sums up a tree's ancestor, without looking at the disk. It reads only the
// directories that have changed since the last call. If the tree does not answer in time, it
// returns the last summary, and false if there was none.
func (t *Tree) Summary(ctx context.Context) (summary, bool) {
	return t.digests.sum(func(since uint64) (loop.Agreed, error) { return t.Syncer.Agreed(ctx, since) })
}

func (d *digests) sum(ask func(since uint64) (loop.Agreed, error)) (summary, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if agreed, err := ask(d.at); err == nil {
		d.take(agreed)
		d.last = &summary{Entries: agreed.Ancestors.Len(), Digest: d.dir("", agreed.Ancestors)}
		d.last.Files, d.last.Bytes = agreed.Ancestors.Files()
	}
	if d.last == nil {
		return summary{}, false
	}
	return *d.last, true
}

// take forgets the digests that have changed.
func (d *digests) take(agreed loop.Agreed) {
	d.at = agreed.At
	if agreed.All {
		d.of = map[manifest.Path]manifest.Digest{}
		return
	}
	for _, dir := range agreed.Changed {
		for delete(d.of, dir); dir != ""; {
			dir = dir.Dir()
			delete(d.of, dir)
		}
	}
}

// dir returns the digest of a directory, as manifest.RootDigest computes it.
func (d *digests) dir(dir manifest.Path, anc *loop.AncestorMap) manifest.Digest {
	if known, ok := d.of[dir]; ok {
		return known
	}
	h := manifest.NewHasher()
	anc.Children(dir, func(p manifest.Path, e manifest.Entry) {
		if e.IsDir() {
			e.Digest = d.dir(p, anc)
		}
		h.AddChild(p.Base(), e)
	})
	d.of[dir] = h.Digest()
	return d.of[dir]
}

// RejectedCount counts the artifacts that the gateway beside this node has refused.
func RejectedCount(st loop.Status) int { return len(st.Noted[loop.GuardRejected]) }

// HeldCount counts the paths that status shows as held: all noted paths except the rejected
// ones and those of another version of the gateway, or the whole tree.
func HeldCount(st loop.Status) int {
	n := len(st.Notes) - RejectedCount(st) - len(st.Noted[loop.GuardVersion])
	if _, noted := st.Notes[""]; st.RootLost != "" && !noted {
		n++
	}
	return n
}

// summaryShare bounds the cost of KeepSummaries. It pauses this many times as long as it works.
const summaryShare = 10

// KeepSummaries updates the summaries of the trees until ctx ends, so that a status request
// has little left to do.
func (s *Set) KeepSummaries(ctx context.Context) error {
	for {
		begun := time.Now()
		for _, t := range s.All() {
			try, cancel := context.WithTimeout(ctx, statesInterval) // whoever asks waits behind this
			t.Summary(try)
			cancel()
		}
		if await.For(ctx, periodic.UntilNext(statesInterval)+(summaryShare*time.Since(begun)).Round(statesInterval)) != nil {
			return nil
		}
	}
}
