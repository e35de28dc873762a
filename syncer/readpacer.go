package syncer

import (
	"maps"
	"sync"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

const (
	// paceBytes is how much of one large file is read in a second when it changes all the
	// time.
	paceBytes = 32 << 20
	// maxReadPause bounds the pause between two reads.
	maxReadPause = time.Minute
	// paceFree is how many reads in a row need no pause. Many programs write a file, and then
	// set its times or its mode.
	paceFree = 3
)

// readPacer limits how often large files are read. Otherwise a log of a gigabyte, to which a program
// appends every second, would be read and stored without a pause. Safe for concurrent use.
type readPacer struct {
	mu   sync.Mutex
	paid map[manifest.Path]time.Time // when the reads of a path will have cost no more than paceBytes
}

// wait returns how long a file must rest before it is read. If that is 0, the caller reads it
// now.
func (c *readPacer) wait(p manifest.Path, size int64, now time.Time) time.Duration {
	cost := min(time.Duration(float64(size)/paceBytes*float64(time.Second)), maxReadPause)
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.paid, func(q manifest.Path, at time.Time) bool { return !at.After(now) })
	at, again := c.paid[p]
	if !again {
		at = now
	}
	if left := at.Sub(now) - (paceFree-1)*cost; left > 0 {
		return left
	}
	if c.paid == nil {
		c.paid = map[manifest.Path]time.Time{}
	}
	c.paid[p] = at.Add(cost)
	return 0
}
