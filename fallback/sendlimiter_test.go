package fallback

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// All lanes together keep to the rate. Small batches do not wait, but they count.
func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSendLimiter(1 << 20)
		begin, ctx := time.Now(), t.Context()
		left := make(chan error)
		for range 4 {
			go func() {
				var err error
				for range 10 << 20 / p.piece() / 4 {
					err = errors.Join(err, p.wait(ctx, p.piece(), func() {}))
				}
				left <- err
			}()
		}
		for range 4 {
			if err := <-left; err != nil {
				t.Error(err)
			}
		}
		if took := time.Since(begin); took < 9*time.Second || took > 11*time.Second {
			t.Errorf("10 MB at 1 MB a second took %v", took)
		}
		p.passed(eagerBytes)
		if time.Since(begin) > 11*time.Second {
			t.Error("a small file waited")
		}
		// A cancelled sender stops waiting. Until then it says that it is alive.
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		begin = time.Now()
		for range 16 {
			p.passed(maxPiece)
		}
		alive := 0
		if err := p.wait(ctx, maxPiece, func() { alive++ }); err == nil || alive != 2 || time.Since(begin) != 2500*time.Millisecond {
			t.Errorf("%v after %v, alive %d times", err, time.Since(begin), alive)
		}
	})
}

func TestNoPace(t *testing.T) {
	p := newSendLimiter(0)
	if p.piece() != maxPiece || p.wait(t.Context(), 1<<40, nil) != nil {
		t.Error("without a limit something waits")
	}
	if n := newSendLimiter(100 << 10).piece(); n != eagerBytes {
		t.Errorf("a piece of %d bytes at 100 KB/s", n)
	}
}

// A sender that waits for its turn is not given up by the receiver of its current blob.
func TestPacedSenderIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := shortLimits()
		limits.stallTimeout = 3 * time.Second
		net := newNet(t)
		a := net.node("n-a", withLimits(limits), func(p *Push) { p.Limit(1 << 20) })
		b := net.node("n-b", withLimits(limits))
		for range 5 << 20 / maxPiece { // small edits, worth five seconds
			a.limiter.passed(maxPiece)
		}
		refs := a.store.addAll(content(1, 200<<10, 11))
		if _, err := a.Spread(testContext(t), refs, nil, nodes("n-b"), all(2)); err != nil || !b.store.holds(refs) {
			t.Fatal(err)
		}
	})
}

// If content waits for the rate limit, the sender says so to the node that fetches it. So this
// node neither gives the sender up nor requests the content again, at the end of the queue.
func TestPacedFetchDoesNotAskAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := shortLimits()
		limits.stallTimeout, limits.switchTimeout = 1500*time.Millisecond, 1500*time.Millisecond
		net := newNet(t)
		a := net.node("n-a", withLimits(limits), func(p *Push) { p.Limit(1 << 20) })
		b := net.node("n-b", withLimits(limits))
		for range 3 << 20 / maxPiece {
			a.limiter.passed(maxPiece)
		}
		refs := a.store.addAll(content(1, 300<<10, 12))
		if err := b.Fetch(testContext(t), refs, nil, nodes("n-a"), nil); err != nil {
			t.Fatal(err)
		}
		if s := a.Stats(); s.Served.Wire != refs[0].Size {
			t.Errorf("%d bytes travelled for %d", s.Served.Wire, refs[0].Size)
		}
	})
}
