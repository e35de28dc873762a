package fallback

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/gatesync/gatesync/internal/base/await"
)

// sendLimiter limits the content that a node sends to all others together. Safe for concurrent
// use.
type sendLimiter struct{ bytes *rate.Limiter }

// limiterKeepaliveInterval is how often a sender that waits for the rate limit sends a keepalive.
const limiterKeepaliveInterval = time.Second

func newSendLimiter(perSecond int64) sendLimiter {
	p := sendLimiter{rate.NewLimiter(rate.Inf, maxPiece)}
	p.set(perSecond)
	return p
}

// set changes the limit. 0 is none.
func (p sendLimiter) set(perSecond int64) {
	limit := rate.Limit(perSecond)
	if perSecond <= 0 {
		limit = rate.Inf
	}
	p.bytes.SetLimit(limit)
}

func (p sendLimiter) limited() bool { return p.bytes.Limit() != rate.Inf }

// piece returns the size of a message. It is small under a low limit, so that every receiver gets data
// before it times out.
func (p sendLimiter) piece() int {
	return int(max(eagerBytes, min(maxPiece, p.bytes.Limit()/10)))
}

// wait waits until n bytes may be sent, and calls alive meanwhile.
func (p sendLimiter) wait(ctx context.Context, n int, alive func()) error {
	if n == 0 {
		return nil
	}
	reservation := p.bytes.ReserveN(time.Now(), n)
	for {
		left := reservation.Delay()
		if left <= 0 {
			return nil
		}
		if await.For(ctx, min(left, limiterKeepaliveInterval)) != nil {
			reservation.Cancel()
			return context.Cause(ctx)
		}
		alive()
	}
}

// passed counts n bytes that did not wait. Small and urgent content goes first, and the
// rest waits longer for it.
func (p sendLimiter) passed(n int) {
	if n > 0 {
		p.bytes.ReserveN(time.Now(), n)
	}
}
