package fallback

import (
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

const (
	// minPiece fills two packets, and takes a third of a second at 64 kbit/s.
	minPiece = 2700
	// minWindow lets one piece travel while the confirmation of another one returns.
	minWindow = 2 * minPiece
	// queueTime is half of the time for which content may delay a heartbeat.
	queueTime = 150 * time.Millisecond
	// maxHorizon bounds the horizon, because the queue of another stream looks like a long round trip.
	maxHorizon = time.Second
	// roundTripTTL is how often a stream runs empty, to measure the round trip without its own queue.
	roundTripTTL = 30 * time.Second
)

// window limits the content that one stream has under way to twice of what has just arrived.
// TCP alone fills every buffer in front of a slow link, and heartbeats wait behind that or are dropped.
// On a fast link the window triples with each round trip. Safe for concurrent use.
type window struct {
	opened await.Signal
	speed  *speed // of the link

	mu        sync.Mutex
	sequence  uint64 // of the last message
	underWay  messageQueue
	arrived   messageQueue // within the horizon
	roundTrip time.Duration
	measured  time.Time // when roundTrip was
}

// countedMessage is a message with the time at which it was sent, or has arrived.
type countedMessage struct {
	size  int
	at    time.Time
	alone bool // no other one was under way
}

type messageQueue struct {
	messages []countedMessage
	bytes    int
}

func (q *messageQueue) push(m countedMessage) {
	q.messages = append(q.messages, m)
	q.bytes += m.size
}

func (q *messageQueue) pop() countedMessage {
	m := q.messages[0]
	q.messages = q.messages[1:]
	q.bytes -= m.size
	return m
}

func newWindow(link *speed) *window { return &window{opened: await.NewSignal(), speed: link} }

// room returns how much content the next message may have. With 0, the sender waits for opened.
func (w *window) room() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	horizon := min(w.roundTrip*3/4+queueTime, maxHorizon)
	for len(w.arrived.messages) > 0 && time.Since(w.arrived.messages[0].at) > horizon {
		w.arrived.pop()
	}

	size := max(minWindow, 2*w.arrived.bytes)
	drains := !w.measured.IsZero() && time.Since(w.measured) > roundTripTTL && w.underWay.bytes > 0
	if drains || w.underWay.bytes >= size {
		return 0
	}
	return min(max(size/4, minPiece), maxPiece)
}

// sent counts a message, and returns its sequence number.
func (w *window) sent(size int) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.underWay.push(countedMessage{size: size, at: time.Now(), alone: w.underWay.bytes == 0})
	w.sequence++
	return w.sequence
}

// confirm notes that the messages up to a sequence number have arrived.
func (w *window) confirm(sequence uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	remaining := w.sequence - min(sequence, w.sequence)
	for uint64(len(w.underWay.messages)) > remaining {
		m := w.underWay.pop()
		if m.alone {
			w.roundTrip = time.Since(m.at)
			w.measured = time.Now()
		}
		w.speed.confirmed(m.size)
		w.arrived.push(countedMessage{size: m.size, at: time.Now()})
	}
	w.opened.Send()
}
