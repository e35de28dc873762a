package loop

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// recentRestores has the paths that this node has just restored on a shared mount. A file must be
// missing for the settle time before its deletion is proposed. So a deletion that the mount commits
// sooner than that after a restore is older than the restored file.
type recentRestores struct {
	until map[manifest.Path]time.Time
	last  time.Time // the latest of these times
}

func (r *recentRestores) add(p manifest.Path, until time.Time) {
	if r.until == nil {
		r.until = map[manifest.Path]time.Time{}
	}
	r.until[p], r.last = until, until
}

func (r *recentRestores) has(p manifest.Path, now time.Time) bool { return now.Before(r.until[p]) }

// expire frees the paths when none of them is recent any more.
func (r *recentRestores) expire(now time.Time) {
	if !now.Before(r.last) {
		r.until = nil
	}
}
