package content

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/manifest"
)

// scrubFloor is the slowest pace of a scrub, in bytes a second. With it, a small store is
// read in one go, and not over a week.
const scrubFloor = 64 << 10

// Scrubber reads the whole blob store again and again, slowly enough not to disturb other
// work. So it finds content that the disk has damaged before the content is needed. Repair
// then replaces it. Run works on one goroutine. Done is safe for concurrent use.
type Scrubber struct {
	Blobs  *Store
	Every  time.Duration // one pass
	Logger *slog.Logger

	bytes  atomic.Uint64
	passes atomic.Uint64
}

func (s *Scrubber) Run(ctx context.Context) error {
	for {
		pulse.Busy(ctx, pulse.Long)
		begun := time.Now()
		if err := s.pass(ctx); err != nil && ctx.Err() == nil {
			s.Logger.Warn("the scrub of the blob store ended early", "err", err)
		}
		if ctx.Err() != nil {
			return nil
		}
		s.passes.Add(1)
		pulse.Idle(ctx)
		if await.For(ctx, max(time.Minute, s.Every-time.Since(begun))) != nil {
			return nil
		}
	}
}

// Done returns how many bytes were read since the start, and how many passes ended.
func (s *Scrubber) Done() (bytes, passes uint64) { return s.bytes.Load(), s.passes.Load() }

func (s *Scrubber) pass(ctx context.Context) error {
	rate := max(scrubFloor, float64(s.Blobs.Stats().Bytes)/s.Every.Seconds())
	pace := func(n int) error {
		s.bytes.Add(uint64(n))
		pulse.Idle(ctx)
		defer pulse.Busy(ctx, pulse.Short)
		return await.For(ctx, time.Duration(float64(n)/rate*float64(time.Second)))
	}
	return s.Blobs.Scrub(ctx, pace, func(ref manifest.BlobRef, err error) {
		if err != nil {
			s.Logger.Error("the scrub found damage in the blob store", "blob", ref.Digest.String(), "err", err)
		}
	})
}
