package machine

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// CommitTimes returns the newest revision, and the time of each commit in the history that is
// later than since. Unlike History, it does not unpack the changes.
func (m *Machine) CommitTimes(since time.Time) (newest manifest.Revision, times []time.Time) {
	m.mu.Lock()
	if m.skipped.count > 0 && len(m.history) > 0 && m.history[0].about.Time > since.UnixNano() {
		m.readSkipped()
	}
	history, newest := m.history, m.revision
	m.mu.Unlock()
	for _, c := range history {
		if at := time.Unix(0, c.about.Time); at.After(since) {
			times = append(times, at)
		}
	}
	return newest, times
}
