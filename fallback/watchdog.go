package fallback

import "time"

// watchdog calls fire when an expected answer makes no progress. It has a timer
// of its own, because the goroutine that it watches may be blocked in a Send.
type watchdog struct {
	after time.Duration
	timer *time.Timer // runs while an answer is expected
}

func startWatchdog(after time.Duration, fire func()) *watchdog {
	w := &watchdog{after: after, timer: time.AfterFunc(after, fire)}
	w.stop()
	return w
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
