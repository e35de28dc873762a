package sim

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// displacedFile is an inode that a daemon without leases has taken out of the tree. A gateway may
// still be writing to it.
type displacedFile struct {
	inode  *inode
	path   manifest.Path
	expect manifest.Entry
	stamp  loop.Stamp // at the last check
	since  time.Time
}

func (n *node) displace(s loop.Step, i *inode) {
	d := displacedFile{inode: i, path: s.Path, expect: s.Expect.Entry, stamp: i.stamp, since: n.w.now}
	n.saved.displaced = append(n.saved.displaced, d)
}

// scheduleQuarantineCheck calls checkQuarantine regularly.
func (n *node) scheduleQuarantineCheck() {
	if n.leases && n.standby == nil {
		return
	}
	n.w.after(500*time.Millisecond, n.whileRunning(func() { n.checkQuarantine(); n.scheduleQuarantineCheck() }))
}

// checkQuarantine releases displaced inodes that no longer change. It saves content as a conflict if it is not
// what the step expected.
func (n *node) checkQuarantine() {
	var rest []displacedFile
	for _, d := range n.saved.displaced {
		switch {
		case d.inode.stamp != d.stamp:
			d.stamp, d.since = d.inode.stamp, n.w.now
			rest = append(rest, d)
		case n.w.now.Sub(d.since) < quietPeriod:
			rest = append(rest, d)
		case !d.inode.entry().SameContent(d.expect):
			n.store.put(d.inode.text)
			n.saveConflict(d.path, d.inode.entry())
		}
	}
	n.saved.displaced = rest
}
