package work

import (
	"time"
)

// Amount counts things, such as files, and bytes of content.
type Amount struct {
	Items uint64 `json:"items"`
	Bytes uint64 `json:"bytes"`
}

func (a Amount) plus(b Amount) Amount { return Amount{a.Items + b.Items, a.Bytes + b.Bytes} }

// Status is the progress of a job.
type Status struct {
	What  string    `json:"what"` // a verb with its object: "fetch content"
	Tree  string    `json:"tree,omitempty"`
	Since time.Time `json:"since"`
	Done  Amount    `json:"done"`
	Total Amount    `json:"total"` // 0: not known
	// The speed is that of the last seconds.
	ItemsPerSecond float64 `json:"items_per_second"`
	BytesPerSecond float64 `json:"bytes_per_second"`
	SecondsLeft    float64 `json:"seconds_left,omitempty"` // 0: not known
}

// window is how far back the speed is measured, at least. Within it, large and small files
// even out.
const window = 10 * time.Second

// Meter measures the speed of one piece of work.
type Meter struct {
	Done, Total Amount // a Total of 0 is unknown

	begun       time.Time
	older, last mark
}

type mark struct {
	at   time.Time
	done Amount
}

// Begin sets the begin of the work.
func (m *Meter) Begin(now time.Time) { m.begun, m.older, m.last = now, mark{at: now}, mark{at: now} }

// Set takes the present figures.
func (m *Meter) Set(now time.Time, done, total Amount) {
	m.Done, m.Total = done, total
	if now.Sub(m.last.at) >= window {
		m.older, m.last = m.last, mark{now, done}
	}
}

// Speed returns the work of a second. It is 0 while it is not known.
func (m *Meter) Speed(now time.Time) (items, bytes float64) {
	seconds := now.Sub(m.older.at).Seconds()
	if seconds < 0.2 || m.Done.Items < m.older.done.Items || m.Done.Bytes < m.older.done.Bytes {
		return 0, 0
	}
	return float64(m.Done.Items-m.older.done.Items) / seconds, float64(m.Done.Bytes-m.older.done.Bytes) / seconds
}

// perItem is how many bytes of content take as long as an item by itself. So many small files
// after a few large ones do not spoil the remaining time.
const perItem = 64 << 10

func effort(items, bytes float64) float64 { return items*perItem + bytes }

// Left returns the remaining time, and false while it cannot be told.
func (m *Meter) Left(now time.Time) (time.Duration, bool) {
	speed := effort(m.Speed(now))
	if speed == 0 || m.Total == (Amount{}) {
		return 0, false
	}
	left := effort(float64(m.Total.Items), float64(m.Total.Bytes)) - effort(float64(m.Done.Items), float64(m.Done.Bytes))
	return time.Duration(min(max(0, left)/speed, 1e9) * float64(time.Second)), true
}

// Status returns all figures.
func (m *Meter) Status(now time.Time) Status {
	s := Status{Since: m.begun, Done: m.Done, Total: m.Total}
	s.ItemsPerSecond, s.BytesPerSecond = m.Speed(now)
	left, _ := m.Left(now)
	s.SecondsLeft = left.Seconds()
	return s
}
