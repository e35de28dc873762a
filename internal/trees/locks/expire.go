package locks

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/lease"
)

// checkInterval is how often locks and runs are checked while there are any.
const checkInterval = 100 * time.Millisecond

// Log is the part of raftstore.Store that locks need.
type Log interface {
	Locks() []*pb.Lock
	Format() uint32
	Revision() manifest.Revision
	Since(tree string, after manifest.Revision) ([]manifest.Commit, bool)
	CaughtUp() bool
	Barrier(context.Context) error
	Do(context.Context, *pb.Command) (*pb.Outcome, error)
	Watch() (ch <-chan struct{}, stop func())
}

// Expire frees the locks of dead holders until ctx ends. Every node runs it, because a new or restarted leader would count from zero.
// Observers only count, because there may be a thousand.
func Expire(ctx context.Context, log Log, observes func() bool) error {
	var watch lease.Watch
	return repeat(ctx, log, func() bool {
		locks := log.Locks()
		for _, req := range watch.Due(locks, time.Now()) {
			if observes() {
				break
			}
			attempt, cancel := context.WithTimeout(ctx, lease.RequestTimeout)
			if _, err := log.Do(attempt, &pb.Command{Do: &pb.Command_PutLock{PutLock: req}}); err == nil {
				_ = log.Barrier(attempt) // without it, the next check could repeat the request
			}
			cancel()
		}
		return len(locks) > 0
	})
}

// repeat calls check after each change of the log, and periodically while it returns true.
func repeat(ctx context.Context, log Log, check func() bool) error {
	return await.Follow(ctx, log.Watch, func() (again <-chan time.Time) {
		if check() {
			again = time.After(checkInterval)
		}
		return again
	})
}
