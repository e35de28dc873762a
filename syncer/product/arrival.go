package product

import "time"

// State says how much of a new directory is there.
type State uint8

const (
	Absent  State = iota
	Partial       // it lacks something that the earlier one had, perhaps for good
	Whole
)

const (
	// QuietTime is how long nothing may be written into a new directory before it counts as unpacked.
	QuietTime = 5 * time.Second
	// partialQuietTime replaces it if something is missing.
	partialQuietTime = time.Minute
	// busyLimit is when a directory counts as unpacked although a program keeps writing there.
	busyLimit = 3 * time.Minute
	// sampleInterval limits the reading, because a product has ten thousands of files.
	sampleInterval = time.Second
)

// Arrival watches a new directory. If it were filled too early, the rest of the archive would look like edits.
type Arrival struct {
	state                   State
	activity                int64
	began, changed, sampled time.Time
}

// Unpacked takes an observation, and reports whether the directory can be filled.
func (a *Arrival) Unpacked(now time.Time, state State, activity func() int64) bool {
	switch {
	case state == Absent:
		*a = Arrival{}
		return false
	case state != a.state:
		*a = Arrival{state: state, activity: activity(), began: now, changed: now, sampled: now}
		return false
	case now.Sub(a.sampled) < sampleInterval:
		return false
	}
	before, quiet := a.activity, QuietTime
	a.activity = activity()
	a.sampled = now
	if a.activity != before {
		a.changed = now
	}
	if state == Partial {
		quiet = partialQuietTime
	}
	return now.Sub(a.changed) >= quiet || now.Sub(a.began) >= busyLimit
}

// BeganBefore reports whether the directory was there before a time, in its present state.
func (a *Arrival) BeganBefore(t time.Time) bool { return a.state != Absent && a.began.Before(t) }
