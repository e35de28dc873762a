package linkstate

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/transport/stall"
)

const (
	// slowRate, in bytes a second, and slowRoundTrip are the limits from which a link is called slow.
	slowRate      = 250_000
	slowRoundTrip = 400 * time.Millisecond
	// localRoundTrip is what all plain timeouts allow for.
	localRoundTrip = 150 * time.Millisecond
	// roundTrips is how many measurements are kept.
	roundTrips = 5

	// fullTTL is how long a link counts as full after a measurement, and rateTTL how long its rate is known.
	fullTTL = 6 * time.Second
	rateTTL = time.Minute
	// lossSlack lets TCP repeat a packet twice that a full link has dropped.
	lossSlack = 8 * time.Second
	maxSlack  = 20 * time.Second
)

// Rate is the throughput of one direction of a link while it was full.
type Rate struct {
	BytesPerSecond int64
	At             time.Time // zero: it has never been full
}

func (r Rate) slowWithin(age time.Duration) bool {
	return time.Since(r.At) < age && r.BytesPerSecond < slowRate
}

// Link is what this node knows about the way to one member.
type Link struct {
	// SlowThere is true while the member says that the link is slow, and so has longer timeouts. An older version never does.
	SlowThere atomic.Bool

	mu      sync.Mutex
	trips   []time.Duration // the newest last
	moved   time.Time
	out, in Rate
}

// NoteRoundTrip records how long a small request has waited for its answer.
func (l *Link) NoteRoundTrip(took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trips = append(l.trips, took)
	if len(l.trips) > roundTrips {
		l.trips = l.trips[1:]
	}
}

// RoundTrip returns the median of the last measurements, so that one pause of a process does not count.
func (l *Link) RoundTrip() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.trips) == 0 {
		return 0
	}

	sorted := append(make([]time.Duration, 0, roundTrips), l.trips...) // on the stack
	slices.Sort(sorted)
	return sorted[(len(sorted)-1)/2]
}

// Delay returns the round trip of a link on which all of the last ones were slow, and otherwise 0.
func (l *Link) Delay() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.trips) < roundTrips || slices.Min(l.trips) < slowRoundTrip {
		return 0
	}
	return slices.Min(l.trips)
}

func (l *Link) noteMoved() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.moved = time.Now()
}

// Moved returns when bytes of a transfer have last arrived at either end. Heartbeats are too small to count.
func (l *Link) Moved() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.moved
}

func (l *Link) noteSendRate(r Rate) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.out = r
}

// SendRate returns the rate toward the member, and reports whether it is known. Only a sender sees that a link is full.
func (l *Link) SendRate() (Rate, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.out, time.Since(l.out.At) < rateTTL
}

// NoteReceiveRate records the member's SendRate toward this node.
func (l *Link) NoteReceiveRate(r Rate) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.in = r
}

func (l *Link) receiving() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.in.At) < fullTTL
}

// newestRate returns the rate of the direction that was full last.
func (l *Link) newestRate() Rate {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.in.At.After(l.out.At) {
		return l.in
	}
	return l.out
}

// LowRate returns the bytes a second of a link that was found slow lately, and otherwise 0.
func (l *Link) LowRate() int64 {
	if r := l.newestRate(); r.slowWithin(rateTTL) {
		return r.BytesPerSecond
	}
	return 0
}

// Full reports whether a transfer fills the link now, and makes progress.
func (l *Link) Full() bool { return time.Since(l.newestRate().At) < fullTTL }

// Congested reports whether a transfer fills a slow link now.
func (l *Link) Congested() bool { return l.newestRate().slowWithin(fullTTL) }

// Slow reports whether the link has a low rate or a long delay.
func (l *Link) Slow() bool { return l.LowRate() > 0 || l.Delay() > 0 }

// Slack returns how much longer than on a local network an answer may take.
func (l *Link) Slack() time.Duration {
	var slack time.Duration
	if trip := l.RoundTrip(); trip > localRoundTrip {
		slack = 4 * trip // a new connection needs as many
	}
	if l.Congested() {
		slack += lossSlack
	}
	return min(slack, maxSlack)
}

// Deadline returns when an answer is overdue for which a node has waited since a time.
// The answer may be queued behind a transfer, so on a full link the timeout counts from the last bytes.
func (l *Link) Deadline(since time.Time, timeout time.Duration) time.Time {
	progress := l.Moved()
	// The rate is known only after a while. Beyond that, traffic on a fast link must not excuse a member that hangs.
	if limit := since.Add(lossSlack); progress.After(limit) && l.LowRate() == 0 {
		progress = limit
	}
	return lists.Latest(since, progress).Add(timeout + l.Slack())
}

// WithTimeout returns a context that ends at the Deadline of a wait that begins now.
func (l *Link) WithTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	begun := time.Now()
	return stall.Until(ctx, func() time.Time { return l.Deadline(begun, timeout) })
}
