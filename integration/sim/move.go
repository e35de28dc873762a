package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file carries out on the simulated disks what the supervisor has admitted. Only a link is switched.

// place is one of the two directories in which a node's tree can be.
type place struct {
	relocate.Place
	disk      *disk
	ancestors map[manifest.Path]loop.Ancestor // what the node has last seen or written there
	held      map[manifest.Path]loop.Note     // the paths that were held when the tree left

	by, lately map[manifest.Path]map[entryKey]bool // see nodeOracle
}

func newPlace(d *disk, r nodeOracle) *place {
	return &place{disk: d, ancestors: map[manifest.Path]loop.Ancestor{}, by: r.by, lately: r.lately}
}

// keepCopy brings the standby copy up to date.
func (n *node) keepCopy() {
	if c := n.standby.local; n.reader.read && (!c.Filled || n.reader.at > c.Revision) && n.readFormer(c) {
		c.Followed = false
		n.fill(c)
	}
}

// fill makes a directory equal to the node's view, and reports whether it could.
func (n *node) fill(to *place) bool {
	v, _ := n.view()
	if !n.reader.read {
		return false
	}
	d, whole := to.disk, true
	v.Manifest.All(func(_ manifest.Path, c manifest.Node) bool {
		whole = whole && (c.Entry.Kind != manifest.File || n.copyBlob(c.Entry.Digest))
		return whole
	})
	if !whole {
		return false
	}
	for _, p := range slices.Backward(d.below("")) {
		if d.at[p].kind != v.Manifest.Entry(p).Kind {
			d.set(p, nil)
			d.place(p)
		}
	}
	ancestors := map[manifest.Path]loop.Ancestor{}
	v.Manifest.All(func(p manifest.Path, c manifest.Node) bool {
		if e := c.Entry; !d.at[p].entry().Same(e) {
			text := e.Target
			if e.Kind == manifest.File {
				text = n.store.blobs[e.Digest]
			}
			d.set(p, d.make(e.Kind, e.Mode, text, n.wall()))
			d.at[p].stamp.MTime = e.MTime
		}
		d.place(p)
		stamp := d.at[p].seen()
		stamp.Racy = c.Entry.Kind == manifest.File
		ancestors[p] = loop.Ancestor{Entry: c.Entry, Revision: c.Revision, Author: c.Author, Stamp: stamp}
		return true
	})
	d.flushAll()
	clear(d.deleted)
	clear(to.lately)
	to.Filled, to.Revision, to.ancestors = true, v.Revision, ancestors
	return true
}

// switchToCopy moves the tree to the standby copy without touching the mount.
func (n *node) switchToCopy() {
	n.fill(n.standby.local) // an older copy will do, too
	n.moveTo(n.standby.local)
}

// goBack moves the tree to the mount, unless the move is refused. It calls begins right before the switch.
// A directory that running nodes use must have the tree's files, and any other one is filled.
func (n *node) goBack(begins func()) {
	m, to := n.w.mount, n.standby.mount
	switch to.Filled = false; {
	case !n.reader.read, !n.hasQuorum(), !n.catchesUp():
		return
	case m.usedBesides(n):
		if !n.findsTreeOn(m.disk) {
			return
		}
	case !n.readFormer(to) || !n.fill(to):
		return
	default:
		for _, o := range m.nodes {
			o.root.remake, o.root.approved = o.root.bare, false // the fill has left a marker
		}
		for p, s := range m.shadows {
			if s.at.Equal(n.w.now) { // a machine sees its own changes at once
				s.by = n
				m.shadows[p] = s
			}
		}
	}
	begins()
	n.moveTo(to)
}

// hasQuorum reports whether the node is connected to a majority of the voters. The real move is refused otherwise.
func (n *node) hasQuorum() bool {
	reached := 0
	for _, id := range n.w.voters {
		if n.w.connected(n, n.w.node(id)) {
			reached++
		}
	}
	return reached > len(n.w.voters)/2
}

// catchesUp reads what was committed while the node had no leader, and reports whether that succeeded.
// The real move waits for raftstore.Store.CaughtUp.
func (n *node) catchesUp() bool {
	if n.applied < n.standby.missed {
		n.applyLog()
	}
	return n.alive && n.applied >= n.standby.missed
}

// usedBesides reports whether the directory has a marker, and is the tree of a running node other than n.
func (m *mount) usedBesides(n *node) bool {
	return slices.ContainsFunc(m.nodes, func(o *node) bool { return o != n && o.alive && !o.root.bare })
}

// findsTreeOn reports whether a disk has each committed entry. As the real check, it compares sizes,
// and accepts no content that may be from a backup.
func (n *node) findsTreeOn(d *disk) bool {
	v, found := n.view()
	v.Manifest.All(func(p manifest.Path, c manifest.Node) bool {
		found = d.at[p] != nil && (c.Entry.Kind != manifest.File || d.at[p].entry().Size == c.Entry.Size)
		return found
	})
	for p, i := range d.at {
		left := n.standby.mount
		if found && i.kind != manifest.Dir && !i.entry().Same(v.Manifest.Entry(p)) {
			_, held := left.held[p]
			found = !left.MayBeFromBackup(i.stamp.MTime, n.former(p, i.entry()), held)
		}
	}
	return found
}

// moveTo switches the gateway's path. The daemon may be killed after each step.
func (n *node) moveTo(to *place) {
	n.standby.journal = to
	if n.killed() {
		return
	}
	n.relink(to)
	if n.killed() {
		return
	}
	n.recoverMove()
	if !n.killed() {
		n.openTree()
		n.readLog() // the machine stays, so this needs no leader
	}
}

// killed sometimes kills the daemon between two steps of a move, and reports whether it did.
func (n *node) killed() bool {
	if n.w.faultsEnded || !n.w.chance(0.1) {
		return false
	}
	n.crash(n.w.chance(0.3))
	n.w.after(n.w.some(4*time.Second), n.start)
	return true
}

// relink makes the gateway's path lead to another directory.
func (n *node) relink(to *place) {
	m := n.w.mount
	n.disk, n.rules.by, n.rules.lately, n.root = to.disk, to.by, to.lately, root{}
	clear(n.refused)
	clear(n.excuses)
	clear(n.rules.unrestored)
	if to == n.standby.mount {
		n.w.trace("node %d goes back to the mount", n.index)
		n.on, n.leases, m.nodes = m, false, append(m.nodes, n)
	} else {
		n.w.trace("node %d switches to its copy of revision %d", n.index, to.Revision)
		n.on, n.leases, m.nodes = nil, true, slices.DeleteFunc(m.nodes, func(o *node) bool { return o == n })
		if m.steward == n {
			m.steward = nil
		}
		if len(m.nodes) == 0 { // the first steward after a return has epoch 1 again
			m.epoch, m.renewed = 0, false
		}
	}
}

// recoverMove completes the move in the journal if the gateway's path was switched, and forgets it otherwise.
func (n *node) recoverMove() {
	s := n.standby
	to, from := s.journal, s.local
	s.journal = nil
	if to == nil || to.disk != n.disk {
		return
	}
	if s.active = to == s.local; s.active {
		from = s.mount
	}
	saved := &n.saved
	from.Place = relocate.PlaceLeft(n.w.now, s.active)
	s.supervisor.moves++
	from.ancestors, from.held = saved.ancestors, saved.notes
	saved.notes, saved.ancestors = map[manifest.Path]loop.Note{}, map[manifest.Path]loop.Ancestor{}
	saved.removed, n.journals = nil, journals{}
	saved.joined, saved.begun, saved.followed, saved.reached = to.Filled, false, 0, 0
	if to.Filled {
		saved.ancestors, saved.followed = maps.Clone(to.ancestors), to.Revision
	}
	to.Filled, to.Unread = false, false
}
