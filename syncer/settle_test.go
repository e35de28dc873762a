package syncer

import (
	"context"
	"testing"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// heldCarrier spreads content only when the test allows it.
type heldCarrier struct {
	Carrier
	asked chan manifest.Digest
	free  chan struct{} // a token for each spread that may continue
}

func (c *heldCarrier) Spread(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases) ([]manifest.Receipt, error) {
	select {
	case c.asked <- blobs[0].Digest:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case <-c.free:
		return c.Carrier.Spread(ctx, blobs, bases)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Settle waits for files that were written before the call. It does not wait for
// a gateway that goes on writing.
func TestSettleWaitsForWhatWasBefore(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "a")
	held := &heldCarrier{Carrier: b.node, asked: make(chan manifest.Digest), free: make(chan struct{})}
	b.change = func(c *Config) { c.Carrier = held }
	b.start()
	ctx := ctxOf(t)
	b.write("before", "one")
	if got := <-held.asked; got != manifest.DigestOf([]byte("one")) {
		t.Fatalf("%s is spread first", got.Short())
	}
	settled := make(chan error, 1)
	go func() { settled <- b.s.Settle(ctx) }()
	b.until("the wait has begun", func() bool {
		begun, err := ask(ctx, b.s, func(l *loop.Loop) bool { return l.LastMark() == 1 })
		return err == nil && begun
	})
	b.write("later", "two")
	b.until("both are under way", func() bool { st, err := b.s.Status(ctx); return err == nil && st.Loop.Unsettled == 2 })
	select {
	case err := <-settled:
		t.Fatalf("over before what was written is in the log: %v", err)
	default:
	}
	held.free <- struct{}{}
	if got := <-held.asked; got != manifest.DigestOf([]byte("two")) {
		t.Fatalf("%s is spread next", got.Short())
	}
	if err := <-settled; err != nil {
		t.Errorf("waited for what came later: %v", err)
	}
	if c := h.tree.Entry("before"); c.Absent() {
		t.Error("what was written before the wait is not in the log")
	}
	held.free <- struct{}{}
}

// Where leases do not work, a survey also waits until files have rested. It reads
// them, and does not report them as busy.
func TestVerifyWithoutLeases(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, errorfs.Func(func(op, _ string) error {
		if op == errorfs.FileLease {
			return vfs.ErrNoLease
		}
		return nil
	}), "d/f", "x")
	b.settle()
	done, err := b.s.Verify(ctxOf(t), func(d Drift) error { t.Errorf("%+v", d); return nil })
	if err != nil || done.Entries != 2 || done.Bytes != 1 {
		t.Errorf("%+v of %d, %v", done, h.revision(), err)
	}
}
