package skew

import (
	"errors"
	"time"

	"github.com/gatesync/gatesync/transport"
)

// FromError returns how far the other node's clock is ahead, and reports whether the error of a handshake tells that.
func FromError(err error) (ahead time.Duration, known bool) {
	clocks, refused := errors.AsType[*transport.ClockError](err)
	if !refused || clocks.There.IsZero() {
		return 0, false
	}
	return clocks.There.Sub(clocks.Here), true
}
