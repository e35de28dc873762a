package term

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

// termLog is a log whose leader changes.
type termLog struct {
	leader  cluster.NodeID
	changed chan struct{}
}

func (l *termLog) Leader() (cluster.NodeID, bool)   { return l.leader, l.leader != "" }
func (l *termLog) Watch() (<-chan struct{}, func()) { return l.changed, func() {} }

// A duty learns since when this node leads, and that it does not lead any more.
func TestEachTermBeginsAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		log := &termLog{changed: make(chan struct{})}
		var mu sync.Mutex // of these two
		var since time.Time
		calls := 0
		seen := func() (time.Time, int) {
			mu.Lock()
			defer mu.Unlock()
			return since, calls
		}
		ended := make(chan error)
		go func() {
			ended <- Each(ctx, "n-1", log, time.Now, func(_ context.Context, s time.Time) {
				mu.Lock()
				defer mu.Unlock()
				since, calls = s, calls+1
			})
		}()
		elect := func(id cluster.NodeID) time.Time {
			time.Sleep(300 * time.Millisecond)
			synctest.Wait()
			log.leader = id
			log.changed <- struct{}{}
			synctest.Wait()
			s, _ := seen()
			return s
		}
		if s := elect("n-2"); !s.IsZero() {
			t.Errorf("n-2 leads, and n-1 believes that it leads since %s", s)
		}
		first := elect("n-1")
		if !first.Equal(time.Now()) {
			t.Errorf("n-1 leads since %s, want now", first)
		}
		_, before := seen()
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if s, n := seen(); !s.Equal(first) || n != before+10 {
			t.Errorf("after ten quiet seconds: since %s, %d calls", s, n-before)
		}
		if s := elect(""); !s.IsZero() {
			t.Errorf("there is no leader, and n-1 believes that it leads since %s", s)
		}
		if s := elect("n-1"); !s.Equal(time.Now()) {
			t.Errorf("the second term began at %s, want now", s)
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
