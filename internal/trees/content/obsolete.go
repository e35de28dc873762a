package content

import (
	"context"
	"errors"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/obsolete"
)

// This file is about content that has left the trees while it travelled. The nodes that gave their receipts keep it for the history.

// abandonedTime is how long the history does without such content. The Keeper's next full check then fetches it,
// because a revert must still work after those nodes have gone.
const abandonedTime = time.Hour

// currentViews returns the newest view of each tree.
func currentViews(log contentLog) (views []manifest.View) {
	for _, info := range log.Trees() {
		if view, ok := log.View(info.Name); ok {
			views = append(views, view)
		}
	}
	return views
}

// AwaitObsolete waits until commits have removed some of the blobs from all trees, and reports whether they have before ctx ends.
func (k *Keeper) AwaitObsolete(ctx context.Context, blobs []manifest.BlobRef) bool {
	removed := map[manifest.Digest]bool{}
	for seen := k.Log.Revision(); await.For(ctx, obsolete.Interval) == nil; {
		before := seen
		if seen = k.Log.Revision(); seen <= before {
			continue
		}

		for c := range commits(k.Log, seen, int(seen-before)) {
			for _, ch := range c.Changes {
				removed[ch.Old.Entry.Digest] = true
			}
		}
		candidates := lists.Filter(blobs, func(ref manifest.BlobRef) bool { return removed[ref.Digest] })
		if len(obsolete.Unused(candidates, currentViews(k.Log))) > 0 {
			return true
		}
	}
	return false
}

// noteAbandoned remembers the blobs of a fetch that has ended because they are obsolete.
func (c *Carrier) noteAbandoned(ctx context.Context) {
	ended, is := errors.AsType[*obsolete.Error](context.Cause(ctx))
	if !is {
		return
	}
	for _, d := range ended.Digests {
		c.abandoned.Store(d, time.Now())
	}
}

// Abandoned reports whether this node has lately ended the transfer of a blob, because no path needed it any more.
func (c *Carrier) Abandoned(d manifest.Digest) bool {
	stored, _ := c.abandoned.Load(d)
	at, is := stored.(time.Time)
	if is && time.Since(at) >= abandonedTime {
		c.abandoned.CompareAndDelete(d, at)
		return false
	}
	return is
}

func (k *Keeper) isAbandoned(d manifest.Digest) bool { return k.Abandoned != nil && k.Abandoned(d) }
