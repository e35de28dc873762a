package tree

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/release"
)

const (
	// leaderTimeout is how long a tree waits to learn the cluster's revision. Then this node's own log
	// counts, so that a change that a crash has interrupted is completed without a quorum.
	leaderTimeout = 10 * time.Second
	// catchUpTimeout bounds the wait for that revision's content and check.
	catchUpTimeout = time.Minute
)

// catchUp keeps a tree from the revisions that the cluster had left behind when this node started. If the
// data directory is an old copy, they would overwrite newer files. It outlasts the openings of the tree,
// which use it one after the other.
type catchUp struct {
	begun time.Time
	moved time.Time // relocate.Location.Since at the first opening

	target manifest.Revision // the cluster's revision when the log was read
	known  bool
}

// catchUpFacts describe a tree at one moment.
type catchUpFacts struct {
	now      time.Time
	logRead  bool
	newest   manifest.Revision // in the log
	upcoming manifest.Revision // see release.Gate.Upcoming
}

func (c *catchUp) outdated(rev manifest.Revision, f catchUpFacts) bool {
	if !c.known {
		c.target, c.known = f.newest, f.logRead
	}
	age := f.now.Sub(c.begun)
	if !c.known {
		return age < leaderTimeout
	}
	return age < catchUpTimeout && rev < min(c.target, f.upcoming)
}

// outdatedFor returns syncer.Config.Outdated for one opening. It is nil after a move, so that a failover waits for no leader.
func (p *parts) outdatedFor(released *release.Gate, moved time.Time) func(manifest.Revision) bool {
	if p.catchUp == nil {
		p.catchUp = &catchUp{begun: time.Now(), moved: moved}
	}
	c, n := p.catchUp, p.node
	if n.DryRun || !moved.Equal(c.moved) {
		return nil
	}
	return func(rev manifest.Revision) bool {
		if c.known && rev >= c.target {
			return false
		}
		read := n.Members.LogRead()
		view, _ := n.Log.View(p.name)
		return c.outdated(rev, catchUpFacts{now: time.Now(), logRead: read, newest: view.Revision, upcoming: released.Upcoming()})
	}
}
