package tree

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// catchUpTimeout is how long a tree waits for the cluster's revision after a start. Then this node's own
// log counts, so that a change that a crash has interrupted is completed without a quorum.
const catchUpTimeout = 10 * time.Second

// catchUp keeps a tree from the revisions that the cluster had left behind when this node started. If the
// data directory is an old copy, they would overwrite newer files. One goroutine may use it.
type catchUp struct {
	deadline time.Time
	now      func() time.Time
	newest   func() (rev manifest.Revision, logRead bool)
	stays    func() bool // the tree does not take the newest revision, as when it is pinned

	target manifest.Revision // the newest one when the log was read
	known  bool
}

// outdated implements syncer.Config.Outdated.
func (c *catchUp) outdated(rev manifest.Revision) bool {
	if !c.now().Before(c.deadline) {
		return false
	}
	if !c.known {
		c.target, c.known = c.newest()
	}
	return !c.known || rev < c.target && !c.stays()
}

// newCatchUp returns the catchUp of a tree that is opened now.
func (n *Node) newCatchUp(tree string, stays func() string) *catchUp {
	return &catchUp{
		deadline: time.Now().Add(catchUpTimeout), now: time.Now,
		stays: func() bool { return stays() != "" },
		newest: func() (manifest.Revision, bool) {
			read := n.Members.LogRead()
			view, _ := n.Log.View(tree)
			return view.Revision, read
		},
	}
}
