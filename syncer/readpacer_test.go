package syncer

import (
	"testing"
	"time"
)

// A file of 64 MB that changes all the time is read every two seconds, after three reads at
// once. Another file does not wait for it.
func TestPaceOfLargeFiles(t *testing.T) {
	var c readPacer
	start := time.Now()
	reads := map[int]int{}
	for ms := range 20_000 {
		now := start.Add(time.Duration(ms) * time.Millisecond)
		if c.wait("log", 64<<20, now) == 0 {
			reads[ms/1000]++
		}
	}
	all := 0
	for _, n := range reads {
		all += n
	}
	if reads[0] != paceFree || all != paceFree+9 {
		t.Errorf("%d reads in the first second and %d in 20, want %d and %d", reads[0], all, paceFree, paceFree+9)
	}
	if left := c.wait("other", 1<<40, start.Add(20*time.Second)); left != 0 {
		t.Errorf("another file waits %v", left)
	}
	if c.wait("log", 64<<20, start.Add(time.Hour)); len(c.paid) != 1 {
		t.Errorf("%d files are remembered", len(c.paid))
	}
}
