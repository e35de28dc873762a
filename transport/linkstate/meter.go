package linkstate

import "time"

const (
	// A link is full once a backlog has lasted for minBacklogTime, in which it has advanced minAdvances times.
	// A link that was cut and has healed advances only once.
	minBacklogTime = 2 * time.Second
	minAdvances    = 4
	// maxAdvances is how many of them the rate is averaged over.
	maxAdvances = 40
)

// sample has the byte counts of a socket at one time.
type sample struct {
	at                 time.Time
	written, delivered int64
}

func (s sample) hasBacklog() bool { return s.written-s.delivered >= bulkBytes }

// meter finds the rate of a link in the samples of a socket. It is pure.
type meter struct {
	last     sample
	advances []sample // of the present backlog
}

// take reports whether a backlog has advanced since the last sample. rate is 0 unless the link is full.
func (m *meter) take(now sample) (moved bool, rate int64) {
	before := m.last
	m.last = now
	moved = before.hasBacklog() && now.delivered > before.delivered

	// A fast link may have bytes under way at each sample, but never the same ones.
	keepsUp := now.delivered > before.written
	if keepsUp || !now.hasBacklog() {
		m.advances = nil
		return moved, 0
	}
	if !moved {
		return false, 0
	}

	m.advances = append(m.advances, now)
	if len(m.advances) > maxAdvances {
		m.advances = m.advances[1:]
	}
	first := m.advances[0]
	took := now.at.Sub(first.at)
	if len(m.advances) < minAdvances || took < minBacklogTime {
		return true, 0
	}
	return true, int64(float64(now.delivered-first.delivered) / took.Seconds())
}
