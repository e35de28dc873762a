package worktree

import (
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

const (
	// restFor is how long a file is remembered after its last look. A look may have to wait for the
	// looks at all other files.
	restFor    = 10 * time.Minute
	sweepFirst = 4096
)

// resting is a file that was seen where leases do not work. It is read when it
// has not changed for the quiet period.
type resting struct {
	stamp loop.Stamp
	since time.Time
	asked time.Time // time of the last look
}

// rests tracks the files that must stay unchanged for the quiet period before they are read. Safe
// for concurrent use.
type rests struct {
	mu    sync.Mutex
	files map[manifest.Path]resting
	sweep int // number of files at which those without recent looks are dropped
}

func newRests() *rests { return &rests{files: map[manifest.Path]resting{}, sweep: sweepFirst} }

// restlessError means that leases do not work and that the file has changed within the quiet
// period.
type restlessError struct{ left time.Duration }

func (e *restlessError) Error() string {
	return fmt.Sprintf("waiting for a quiet second, because leases do not work here (%s left)", e.left.Round(time.Millisecond))
}

func (e *restlessError) Is(target error) bool { return target == errRestless }

// errRestless matches every *restlessError.
var errRestless = errors.New("waiting for a quiet second")

// rested returns nil if a file has not changed since a look that was a quiet
// period ago. It does not depend on the clock of a file server.
func (l *rests) rested(p manifest.Path, stamp loop.Stamp, now time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r, ok := l.files[p]; ok && r.stamp == stamp {
		left := loop.QuietPeriod - now.Sub(r.since)
		if left <= 0 {
			delete(l.files, p)
			return nil
		}
		r.asked = now
		l.files[p] = r
		return &restlessError{left}
	}
	if len(l.files) >= l.sweep {
		maps.DeleteFunc(l.files, func(_ manifest.Path, r resting) bool { return now.Sub(r.asked) > restFor })
		l.sweep = max(sweepFirst, 2*len(l.files))
	}
	l.files[p] = resting{stamp: stamp, since: now, asked: now}
	return &restlessError{loop.QuietPeriod}
}
