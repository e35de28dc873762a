package obsolete

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// MinBytes is how much obsolete content is worth the end of a transfer.
	MinBytes = 256 << 10
	// Interval is how often a running transfer is compared with the trees.
	Interval = 2 * time.Second
	// maxReplaced is how often in a row a transfer gives way to newer content, under any name.
	// Otherwise a tree that changes faster than its files travel would never pass its check.
	maxReplaced = 3
)

// Error is the cause with which the context of such a transfer ends, and the result for each of its obsolete blobs.
type Error struct{ Digests []manifest.Digest }

func (*Error) Error() string { return "no path needs the content any more" }

// Is reports whether an error says that content is obsolete.
func Is(err error) bool { return errors.As(err, new(*Error)) }

// Fetch brings blobs to this node. It calls done once for each, and never twice at the same time.
type Fetch = func(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases, done func(manifest.Digest, error)) error

// Trees returns the newest views for which content is fetched.
type Trees func() []manifest.View

// Size returns the bytes of some blobs.
func Size(blobs []manifest.BlobRef) int64 {
	return lists.Sum(blobs, func(ref manifest.BlobRef) int64 { return ref.Size })
}

// Unused returns the candidates that no path of some views has, or none if they are not worth the end of a transfer.
func Unused(candidates []manifest.BlobRef, views []manifest.View) []manifest.BlobRef {
	if Size(candidates) < MinBytes {
		return nil
	}

	unused := lists.SetOf(candidates, func(ref manifest.BlobRef) manifest.Digest { return ref.Digest })
	for _, view := range views {
		for _, n := range view.Manifest.All {
			delete(unused, n.Entry.Digest)
		}
	}

	found := lists.Filter(candidates, func(ref manifest.BlobRef) bool { return unused[ref.Digest] })
	if Size(found) < MinBytes {
		return nil
	}
	return found
}

// Guard watches the fetches of one user. The zero value is ready.
type Guard struct {
	replaced atomic.Int32 // see maxReplaced
}

// Wrap returns a Fetch that gives up the blobs which leave the trees while it runs, and goes on with the others.
func (g *Guard) Wrap(fetch Fetch, trees Trees) Fetch {
	return func(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases, done func(manifest.Digest, error)) error {
		if Size(blobs) < MinBytes {
			return fetch(ctx, blobs, bases, done)
		}

		t := &transfer{guard: g, trees: trees, seen: trees(), open: map[manifest.Digest]manifest.BlobRef{}, left: map[manifest.Digest]bool{}}
		for _, ref := range blobs {
			t.open[ref.Digest] = ref
		}

		var gaveUp error
		for len(blobs) > 0 {
			ended, err := t.attempt(ctx, fetch, blobs, bases, done)
			if ended == nil {
				if hasAllBlobs := gaveUp == nil && err == nil; hasAllBlobs {
					g.replaced.Store(0)
				}
				return errors.Join(gaveUp, err)
			}

			gaveUp = ended
			for _, d := range ended.Digests {
				if t.finish(d) {
					done(d, ended)
				}
			}
			blobs = lists.Filter(blobs, func(ref manifest.BlobRef) bool { return t.open[ref.Digest] == ref })
		}
		return gaveUp
	}
}

// transfer is one call of a wrapped Fetch.
type transfer struct {
	guard *Guard
	trees Trees

	// These belong to the goroutine that watches the trees.
	seen  []manifest.View
	left  map[manifest.Digest]bool // the blobs that have left a path
	newer int64                    // the bytes that the trees have gained since the call began

	mu   sync.Mutex
	open map[manifest.Digest]manifest.BlobRef // done was not called for them
}

// attempt fetches blobs until that ends by itself, or until some of them are obsolete.
func (t *transfer) attempt(
	ctx context.Context, fetch Fetch, blobs []manifest.BlobRef, bases manifest.Bases, done func(manifest.Digest, error),
) (ended *Error, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { cancel(t.awaitObsolete(ctx)) })

	err = fetch(ctx, blobs, bases, func(d manifest.Digest, err error) {
		interrupted := err != nil && Is(context.Cause(ctx))
		if !interrupted && t.finish(d) {
			done(d, err)
		}
	})
	cancel(nil)
	watching.Wait()

	ended, _ = errors.AsType[*Error](context.Cause(ctx))
	return ended, err
}

// finish closes a blob, and reports whether it was open.
func (t *transfer) finish(d manifest.Digest) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, wasOpen := t.open[d]
	delete(t.open, d)
	return wasOpen
}

// awaitObsolete returns an *Error as soon as open blobs are obsolete, or nil when ctx ends.
func (t *transfer) awaitObsolete(ctx context.Context) error {
	for await.For(ctx, Interval) == nil {
		if !t.compare() {
			continue
		}

		isReplaced := t.newer >= MinBytes
		if isReplaced && t.guard.replaced.Load() >= maxReplaced {
			continue
		}
		unused := Unused(t.candidates(), t.seen)
		if len(unused) == 0 {
			continue
		}

		if isReplaced {
			t.guard.replaced.Add(1)
		}
		return &Error{Digests: lists.Map(unused, func(ref manifest.BlobRef) manifest.Digest { return ref.Digest })}
	}
	return nil
}

// compare notes the blobs that have left a path since the last call, and reports whether there are any.
func (t *transfer) compare() (some bool) {
	before := t.seen
	t.seen = t.trees()
	for _, now := range t.seen {
		was, known := lists.Find(before, func(v manifest.View) bool { return v.Tree == now.Tree })
		if !known || was.Revision == now.Revision {
			continue
		}
		manifest.Diff(was.Manifest, now.Manifest, func(_ manifest.Path, old, is manifest.Node) {
			if is.Entry.HasContent() && is.Entry.Digest != old.Entry.Digest {
				t.newer += is.Entry.Size
			}
			if old.Entry.HasContent() && t.isOpen(old.Entry.Digest) {
				t.left[old.Entry.Digest] = true
				some = true
			}
		})
	}
	return some
}

func (t *transfer) isOpen(d manifest.Digest) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, is := t.open[d]
	return is
}

// candidates returns the open blobs that have left a path.
func (t *transfer) candidates() []manifest.BlobRef {
	t.mu.Lock()
	defer t.mu.Unlock()
	return lists.Filter(slices.Collect(maps.Values(t.open)), func(ref manifest.BlobRef) bool { return t.left[ref.Digest] })
}

// Of returns the Trees of a user that follows one tree.
func Of(view func() (manifest.View, bool)) Trees {
	return func() []manifest.View {
		if v, known := view(); known && v.Manifest != nil {
			return []manifest.View{v}
		}
		return nil
	}
}
