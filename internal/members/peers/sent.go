package peers

import (
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// reading is what the clock of a member showed, in Unix nanoseconds, at some time of this node.
type reading struct {
	at    time.Time
	clock int64
}

// Sent returns when the member has sent its state. The first states after a pause may have been on their way all that time,
// so the member's clock dates them. A clock that was set back meanwhile makes only those look old.
func (h Heard) Sent() time.Time {
	followsPause := h.At.Sub(h.Since) < helloInterval
	isDated := h.beforePause.clock != 0 && h.State.GetClockNs() != 0
	if !followsPause || !isDated {
		return h.At
	}

	sinceReading := time.Duration(h.State.GetClockNs() - h.beforePause.clock)
	return lists.Earliest(h.At, h.beforePause.at.Add(sinceReading))
}
