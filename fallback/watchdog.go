package fallback

import (
	"time"

	"github.com/gatesync/gatesync/transport/linkstate"
)

// watchdog calls fire when an expected answer makes no progress. It has a timer
// of its own, because the goroutine that it watches may be blocked in a Send.
type watchdog struct {
	after time.Duration
	timer *linkstate.Watchdog // runs while an answer is expected
}

func startWatchdog(link *linkstate.Link, after time.Duration, fire func()) *watchdog {
	return &watchdog{after: after, timer: link.NewWatchdog(fire)}
}

// progress notes progress, and whether more is expected.
func (w *watchdog) progress(pending bool) {
	if pending {
		w.timer.Reset(w.after)
	} else {
		w.stop()
	}
}

// stop disarms the watchdog until the next progress.
func (w *watchdog) stop() { w.timer.Stop() }
