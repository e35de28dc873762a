package standby

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

const (
	// After a new revision, a job pauses for busyFactor times its last duration, up to maxBusyInterval.
	// A switch brings the copy up to date itself.
	busyFactor      = 20
	maxBusyInterval = 15 * time.Second
	// Without one it is repeated less often, for the ignored files or after a failure.
	idleFactor      = 50
	minIdleInterval = 3 * time.Second
	maxIdleInterval = 2 * time.Minute
)

// pacer says when a job is due again, so that a large tree does not keep the node and the file
// server busy. The zero value is due at once.
type pacer struct {
	ended    time.Time
	took     time.Duration
	revision manifest.Revision
	ok       bool
	ran      bool // an update has gone through all files, though perhaps with warnings
}

// has reports whether the last job has succeeded with this revision.
func (p pacer) has(revision manifest.Revision) bool { return p.ok && p.revision == revision }

func (p pacer) due(now time.Time, revision manifest.Revision) bool {
	pause := min(max(idleFactor*p.took, minIdleInterval), maxIdleInterval)
	switch {
	case revision != p.revision:
		pause = min(busyFactor*p.took, maxBusyInterval)
	case !p.ok:
		pause = min(pause, maxBusyInterval)
	}
	return now.Sub(p.ended) >= pause
}

// lastChange is the revision at which a change of the tree was last seen. Revisions of other trees
// leave it as it is, so they cause no comparison of the copy.
type lastChange struct {
	revision manifest.Revision
	tree     *manifest.Manifest
}

// next compares no entries, because an update may have copied a file that was added and deleted between two steps.
func (c lastChange) next(now TreeFacts) lastChange {
	if c.tree != nil && c.tree == now.Manifest {
		return c
	}
	return lastChange{now.Revision, now.Manifest}
}
