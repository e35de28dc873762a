package linkstate

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// bulkBytes is more than a heartbeat, and less than a full packet.
	bulkBytes = 1000
	// sampleInterval is how often a socket is read out while it has a backlog.
	sampleInterval = 200 * time.Millisecond
)

// Conn is a socket that reports to a Link.
type Conn struct {
	net.Conn
	link    atomic.Pointer[Link] // nil until the peer is known
	written atomic.Int64

	mu       sync.Mutex
	sampling bool
	meter    meter
}

// Wrap returns a socket that can be measured. Nothing may have been written to it but small messages.
func Wrap(raw net.Conn) *Conn {
	limitUnsent(raw)
	return &Conn{Conn: raw}
}

// ReportTo begins the measurement.
func (c *Conn) ReportTo(l *Link) { c.link.Store(l) }

func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if l := c.link.Load(); l != nil && n >= bulkBytes {
		l.noteMoved()
	}
	return n, err
}

func (c *Conn) Write(b []byte) (int, error) {
	c.written.Add(int64(len(b)))
	if len(b) >= bulkBytes && c.link.Load() != nil {
		c.beginSampling()
	}
	return c.Conn.Write(b)
}

func (c *Conn) beginSampling() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.sampling {
		c.sampling = true
		time.AfterFunc(sampleInterval, c.sample)
	}
}

// sample repeats itself until the backlog is gone or the socket is closed.
func (c *Conn) sample() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := sample{at: time.Now(), written: c.written.Load()}
	var open bool
	now.delivered, open = delivered(c.Conn)
	if !open {
		return // sampling stays set, so that it does not begin again
	}

	moved, rate := c.meter.take(now)
	if moved {
		c.link.Load().noteMoved()
	}
	if rate > 0 {
		c.link.Load().noteSendRate(Rate{BytesPerSecond: rate, At: now.at})
	}

	c.sampling = now.hasBacklog()
	if c.sampling {
		time.AfterFunc(sampleInterval, c.sample)
	}
}
