package halt

import (
	"context"
	"sync/atomic"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// Format knows the format of the log, also before the log is open. NewFormat makes one.
type Format struct {
	atStart  uint32
	log      atomic.Pointer[raftstore.Store]
	outdated chan error
}

// NewFormat returns a Format. atStart is what the log on disk said when the daemon started.
func NewFormat(atStart uint32) *Format {
	return &Format{atStart: atStart, outdated: make(chan error, 1)}
}

// SetLog adds the log once it is open.
func (f *Format) SetLog(log *raftstore.Store) { f.log.Store(log) }

// Active returns the format that the cluster uses. After a start the log has to be read
// again, and may then name an older format than before.
func (f *Format) Active() uint32 {
	if log := f.log.Load(); log != nil {
		return max(f.atStart, log.Format())
	}
	return f.atStart
}

// Outdated records a member's report that this version is too old.
func (f *Format) Outdated(err error) {
	await.Offer(f.outdated, err) // the first one is enough
}

// Run ends with an error when this version does not understand the cluster's log.
func (f *Format) Run(ctx context.Context) error {
	pulse.Idle(ctx)
	select {
	case <-ctx.Done():
		return nil
	case err := <-f.outdated:
		return err
	case to := <-f.log.Load().Outdated():
		return &machine.NewerError{What: "the cluster's log", Format: to}
	}
}
