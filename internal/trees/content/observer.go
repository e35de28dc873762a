package content

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/fallback"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// parentFetchTimeout is how long an observer waits for its parent to get content, before it
	// asks other nodes.
	parentFetchTimeout = 5 * time.Second
	firstParentDelay   = 50 * time.Millisecond
	maxParentDelay     = 500 * time.Millisecond
)

// fetchUp is Fetch on an observer. It asks the parent, which fetches the same content from
// its own parent. Then it asks the nodes further up, and the members of Raft. So the load
// of an author or a leader does not grow with the number of observers.
func (c *Carrier) fetchUp(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases, done func(manifest.Digest, error)) error {
	if done == nil {
		done = func(manifest.Digest, error) {}
	}
	deadline := time.Now().Add(parentFetchTimeout)
	left := blobs
	retry := backoff.Backoff{First: firstParentDelay, Max: maxParentDelay}
	for len(left) > 0 && time.Now().Before(deadline) {
		parent, _, ok := c.Upstream()
		if !ok {
			break
		}
		var coming bool
		left, coming = c.fetchFrom(ctx, left, bases, parent, done)
		if ctx.Err() != nil || len(left) == 0 || !coming {
			break
		}
		_ = await.For(ctx, retry.Next())
	}
	if len(left) == 0 {
		return nil
	}
	return c.Way.Fetch(ctx, left, bases, c.beyond(), done)
}

// fetchFrom fetches as much as it can from one node and returns the rest. coming reports
// whether that node answers and may have the rest in a moment.
func (c *Carrier) fetchFrom(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases, from cluster.NodeID, done func(manifest.Digest, error)) (left []manifest.BlobRef, coming bool) {
	got := map[manifest.Digest]bool{}
	coming = true
	_ = c.Way.Fetch(ctx, blobs, bases, []cluster.NodeID{from}, func(d manifest.Digest, err error) { // never two at once
		if err == nil {
			got[d] = true
			done(d, nil)
		}
		coming = coming && (err == nil || errors.As(err, new(*fallback.MissingError)))
	})
	return slices.DeleteFunc(slices.Clone(blobs), func(ref manifest.BlobRef) bool { return got[ref.Digest] }), coming
}

// beyond lists the nodes that an observer asks when its parent cannot help: the nodes above
// the parent, and the living members of Raft.
func (c *Carrier) beyond() []cluster.NodeID {
	_, path, _ := c.Upstream()
	return c.others(path...)
}
