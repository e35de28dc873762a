package linkstate

import (
	"sync"
	"time"
)

// Watchdog is a timer that fires at a link's Deadline.
type Watchdog struct {
	link *Link
	fire func()

	mu      sync.Mutex
	timer   *time.Timer
	timeout time.Duration
	since   time.Time // zero while it is stopped
}

// NewWatchdog returns a stopped Watchdog. fire must not use it.
func (l *Link) NewWatchdog(fire func()) *Watchdog {
	w := &Watchdog{link: l, fire: fire}
	w.timer = time.AfterFunc(time.Hour, w.check)
	w.Stop()
	return w
}

// Reset begins a new wait.
func (w *Watchdog) Reset(timeout time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.since = time.Now()
	w.timeout = timeout
	w.timer.Reset(timeout)
}

// Stop ends the wait.
func (w *Watchdog) Stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.since = time.Time{}
	w.timer.Stop()
}

func (w *Watchdog) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.since.IsZero() {
		return
	}
	if left := time.Until(w.link.Deadline(w.since, w.timeout)); left > 0 {
		w.timer.Reset(left)
		return
	}
	w.fire()
}
