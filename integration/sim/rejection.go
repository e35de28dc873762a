package sim

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// rejection records what a gateway has done to a version that it does not accept. A manager has
// renamed the file to a name that the tree ignores, and may have written back the version
// that it still runs. A worker has only done the latter.
type rejection struct {
	ino  uint64 // of the renamed file
	back *inode // the version that it has written back, or nil
	text string
}

// matches reports whether a path is still as the gateway has left it.
func (r rejection) matches(i *inode) bool { return i == r.back && (i == nil || i.text == r.text) }

// mayRefuse lets a gateway look at a file that its daemon has just placed. s has the file that
// it ran before.
func (n *node) mayRefuse(s loop.Step, placed *inode) {
	if s.Op != loop.PutFile || n.on != nil || n.w.faultsEnded || !n.w.chance(n.w.opt.Refusals) {
		return
	}
	n.w.after(n.w.some(2*time.Second), func() {
		if n.root.away || n.gone || n.disk.at[s.Path] != placed {
			return
		}
		r := rejection{ino: placed.stamp.Ino}
		n.w.ledger.excuse(placed, overwrittenByGateway)
		n.disk.set(s.Path, nil)
		// It writes back only content that was once a revision. Other content would be an edit.
		if text, ok := n.store.blobs[s.Expect.Entry.Digest]; ok && n.w.oracle.hasHeld(s.Path, s.Expect.Entry) {
			r.back, r.text = n.disk.put(s.Path, text, n.wall()), text
		}
		n.refused[s.Path] = r
		n.w.trace("node %d gateway refuses %q", n.index, s.Path)
		n.reportChange(s.Path)
	})
}

// refusal returns what a look recognizes after a refusal. Other content at the path is an
// edit.
func (n *node) refusal(at loop.LookAt, i *inode) loop.Refusal {
	if r, ok := n.refused[at.Path]; ok && at.Was.Entry.Kind == manifest.File && at.Was.Stamp.Ino == r.ino && r.matches(i) {
		if r.back != nil && n.index%2 == 1 { // a worker, which leaves no backup
			return loop.WrittenBack
		}
		return loop.BackedUp
	}
	return 0
}

// echoes reports whether a change is the work of a gateway that refuses the newest version that
// its node has placed.
func (n *node) echoes(c manifest.Change) bool {
	r, ok := n.refused[c.Path]
	return ok && r.matches(n.disk.at[c.Path]) && n.saved.ancestors[c.Path].Stamp.Ino == r.ino &&
		(c.New.Absent() && r.back == nil || r.back != nil && r.back.entry().Same(c.New))
}
