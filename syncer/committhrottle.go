package syncer

import (
	"context"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// floodStep is the time between two commits from which on a tree follows each at once.
	floodStep = 10 * time.Millisecond
	// floodFree is how many commits may come faster than that.
	floodFree = 50
	// floodPause is the time in which commits gather during a flood.
	floodPause = 100 * time.Millisecond
)

// commitThrottle notices when commits come faster than it pays to follow them one by one. Those that are
// read together share their flushes, and only the last version of a file is written. The commits of
// the tree's own edits never wait. One goroutine gathers, and any may call answered.
type commitThrottle struct {
	paid time.Time // when the commits so far would have come, one in each floodStep

	mu     sync.Mutex
	own    manifest.Revision // shows the result of the newest proposal
	newOwn await.Broadcast
}

// answered notes the revision that shows the result of a proposal.
func (f *commitThrottle) answered(at manifest.Revision) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.own = max(f.own, at)
	f.newOwn.Send()
}

// gather is called after commits were read up to a revision. In a flood it waits for more.
func (f *commitThrottle) gather(ctx context.Context, commits int, upTo manifest.Revision) {
	pause := f.pause(commits, time.Now())
	f.mu.Lock()
	own, newOwn := f.own, f.newOwn.Next()
	f.mu.Unlock()
	if pause == 0 || own > upTo {
		return
	}
	select {
	case <-time.After(pause):
	case <-newOwn:
	case <-ctx.Done():
	}
}

// pause counts commits that were just read. It returns how long to wait before the next are read.
func (f *commitThrottle) pause(commits int, now time.Time) time.Duration {
	const free = floodFree * floodStep
	ahead := min(max(f.paid.Sub(now), 0)+time.Duration(commits)*floodStep, free+floodPause)
	f.paid = now.Add(ahead)
	return max(ahead-free, 0)
}
