package sim

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// root is the state of the root directory, and what the daemon knows about it.
type root struct {
	away     bool // it is not mounted
	bare     bool // it is empty and has no marker
	remake   bool // an operator wants a new marker
	approved bool // the operator has also approved the files in it
	lost     bool // the daemon has noticed that it is lost
}

// hasRoot reports whether the root is there. The executor checks its marker before and after
// each access to the tree.
func (n *node) hasRoot() bool {
	r := &n.root
	if !r.lost && (r.away || r.bare) {
		n.loseRoot()
	}
	return !r.lost
}

func (n *node) loseRoot() {
	n.w.trace("node %d finds its root lost", n.index)
	n.root.lost = true
	n.later(time.Millisecond, func() { n.post(loop.RootLost{Why: "no marker"}) })
	n.findRoot()
}

// checkRootAtStart checks the root at the start of a daemon.
func (n *node) checkRootAtStart() {
	if n.root.lost = false; n.hasRoot() {
		n.post(loop.RootBack{})
	}
}

// findRoot waits until a lost root is back.
func (n *node) findRoot() {
	n.w.after(500*time.Millisecond, n.whileRunning(func() {
		r := &n.root
		if r.away || r.bare && !r.remake {
			n.findRoot()
			return
		}
		fresh := r.bare
		if fresh { // the saved state belongs to the old root
			n.saved.ancestors, n.saved.joined, n.saved.begun = map[manifest.Path]loop.Ancestor{}, false, false
			n.saved.followed, n.saved.reached = 0, 0
			n.saved.removed, n.journals = nil, journals{}
			for p := range n.disk.at {
				n.excuses.grant(p, writtenToNewRoot)
			}
			n.w.oracle.view().Manifest.All(func(p manifest.Path, _ manifest.Node) bool { n.rules.unrestored[p] = true; return true })
			if r.approved {
				n.excuseApprovedRoot()
			}
			if !n.reader.read {
				n.reader = reader{began: loop.State{Joiner: true}}
			}
		}
		n.w.trace("node %d finds its root, fresh %v", n.index, fresh)
		n.root = root{}
		if fresh && n.on != nil {
			n.on.markerRenewed(n)
		}
		n.post(loop.RootBack{Fresh: fresh})
		n.do(loop.Rescan{})
	}))
}

// unmount removes the root for a while. Sometimes it returns empty and without its marker.
func (n *node) unmount() {
	if n.root.away {
		return
	}
	n.w.trace("node %d is unmounted", n.index)
	n.root.away = true
	if !n.root.bare && n.w.chance(0.3) {
		for _, p := range n.disk.below("") {
			n.w.ledger.excuse(n.disk.at[p], lostWithDisk)
			n.disk.set(p, nil)
		}
		n.disk.flush()
		for _, o := range n.diskUsers() {
			o.root.bare, o.root.remake = true, false
		}
	}
	n.w.after(n.w.some(6*time.Second), n.mount)
}

func (n *node) mount() { n.root.away = n.on.hangsFor(n) }
