package lostedit

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// Run is a resync. It names lost edits, and fails for none, because the start of a gateway may depend on it.
type Run struct {
	Begun int64
	// OwnsNode is true if the node was started for this run. No other command then reports what an interrupted run has left.
	OwnsNode bool
}

// Names reports whether the run names a lost edit. committed is the present entry of its path,
// and diskHad is the revision of the tree before the run.
func (r Run) Names(e Edit, committed manifest.Entry, diskHad manifest.Revision) bool {
	switch {
	case e.Kind == Duplicate, committed.Same(e.Entry), e.Closed == 1:
		return false
	case e.Kind == TakenBack:
		return e.By > diskHad
	case e.Time >= r.Begun:
		return true
	}
	return r.OwnsNode && !e.Mentioned && time.Duration(r.Begun-e.Time) <= MaxAge
}

// Records reports whether later commands should take an edit for mentioned. A take-back must still fail a wait.
func (r Run) Records(e Edit) bool { return r.OwnsNode && e.Kind != TakenBack }
