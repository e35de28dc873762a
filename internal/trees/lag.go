package trees

import (
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// lagTracker remembers when each recent revision was first seen here. From that it computes
// how long a tree has been behind. Under constant writes, a tree always lacks the newest
// revisions. So the lag is the age of the oldest revision that it lacks. It is safe for
// concurrent use.
type lagTracker struct {
	mu   sync.Mutex
	seen []sighting // ascending
}

// sighting records when the revisions after the previous sighting, up to this one, were first seen.
type sighting struct {
	upTo manifest.Revision
	at   time.Time
}

const (
	lagGrain     = 50 * time.Millisecond // closer sightings are merged
	maxSightings = 4096                  // the largest number of sightings; beyond it, older ones are merged
)

// see notes that the log has come to rev.
func (l *lagTracker) see(rev manifest.Revision, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.seen); n > 0 {
		last := &l.seen[n-1]
		if rev <= last.upTo {
			return
		}
		if now.Sub(last.at) < lagGrain {
			last.upTo = rev
			return
		}
		if n >= maxSightings {
			for i := 1; i < n; i += 2 { // pairs become one, of the earlier time
				l.seen[i/2] = sighting{l.seen[i].upTo, l.seen[i-1].at}
			}
			l.seen = l.seen[:n/2]
		}
	}
	l.seen = append(l.seen, sighting{rev, now})
}

// lag returns for how long a tree with this newest revision has been behind.
func (l *lagTracker) lag(applied manifest.Revision, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s, behind := lists.Find(l.seen, func(s sighting) bool { return s.upTo > applied }); behind {
		return max(0, now.Sub(s.at))
	}
	return 0
}
