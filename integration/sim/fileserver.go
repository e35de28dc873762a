package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/trees/standby"
	"github.com/gatesync/gatesync/manifest"
)

// SwitchOptions returns MountedOptions for nodes that keep a standby copy, and whose file server fails.
func SwitchOptions(seed uint64) Options {
	o := MountedOptions(seed)
	rng := rand.New(rand.NewPCG(seed, 13))
	o.Standby = standby.Policy{After: 4 * time.Second}
	if rng.IntN(3) > 0 {
		o.Standby.Return = 3 * time.Second
	}
	o.Outages, o.Chaos = 1+rng.IntN(4), 45*time.Second
	o.Unmounts, o.Removals, o.absence = 0, 0, seed%5 == 0
	return o
}

// outage is a time in which the file server does not answer some nodes.
type outage struct {
	nodes []*node
	since time.Time
}

// scheduleOutages schedules the next of left outages. Some wait for a proposal from the mount, so
// that the proposer loses its cable before it has the answer.
func (m *mount) scheduleOutages(w *world, left int) {
	if left == 0 {
		return
	}
	w.after(w.some(3*time.Second), func() { m.backup = m.disk.clone() })
	w.after(3*standby.StepInterval+w.some(10*time.Second), func() {
		switch {
		case w.chance(0.6):
			m.beginOutage(w, m.owners, left)
		case w.chance(0.3):
			m.beginOutage(w, []*node{m.owners[w.rng.IntN(len(m.owners))]}, left)
		default:
			m.onProposal = func(n *node) {
				m.onProposal = nil
				w.pullCable(n, m.beginOutage(w, []*node{n}, left))
			}
		}
	})
}

// beginOutage makes the file server hang for some nodes, and returns for how long.
func (m *mount) beginOutage(w *world, nodes []*node, left int) (length time.Duration) {
	if w.faultsEnded {
		return 0
	}
	all := len(nodes) == len(m.owners)
	m.outage = outage{nodes: nodes, since: w.now}
	for _, n := range nodes {
		w.trace("node %d: the file server hangs", n.index)
		n.root.away = n.on != nil
	}
	if all && left == 1 && w.chance(0.3) {
		w.trace("the file server is lost for good")
		m.loseWrites(w)
		return 0
	}
	length = w.some(w.opt.Standby.After)
	if w.chance(0.7) {
		length += w.some(4 * w.opt.Standby.After)
	}
	absence := all && w.opt.absence && length > w.opt.Standby.After
	if absence {
		n := nodes[w.rng.IntN(len(nodes))]
		n.crash(false)
		w.after(length+w.some(4*time.Second), n.start)
	}
	w.after(length, func() {
		switch how := w.rng.IntN(4); {
		case all && how == 0, absence && how > 1:
			m.restore(w, m.backup)
		case all && how == 1:
			m.restore(w, newDisk())
		}
		m.endOutage(w)
		m.scheduleOutages(w, left-1)
	})
	return length
}

// pullCable cuts all links of a node for a while.
func (w *world) pullCable(n *node, length time.Duration) {
	w.trace("node %d: its cable is pulled", n.index)
	for _, o := range w.nodes {
		for _, link := range [][2]int{{n.index, o.index}, {o.index, n.index}} {
			w.cut[link] = true
			w.after(length, func() { delete(w.cut, link) })
		}
	}
}

func (m *mount) endOutage(w *world) {
	nodes := m.outage.nodes
	m.outage = outage{}
	for _, n := range nodes {
		w.trace("node %d: the file server answers", n.index)
		n.mount()
	}
}

// hangsFor reports whether the file server does not answer n.
func (m *mount) hangsFor(n *node) bool { return m != nil && slices.Contains(m.outage.nodes, n) }

// loseWrites excuses the writes that only the file server's disk has now.
func (m *mount) loseWrites(w *world) {
	for _, i := range m.disk.at {
		w.ledger.excuse(i, lostWithDisk)
		i.lost = true
	}
}

// restore gives the file server the files of a backup, which may be empty. While no node runs in the directory
// and one has left it, that is a rollback, which nothing on the disk shows. Otherwise the nodes find another directory,
// because the guarantees exclude a rollback under a running tree.
func (m *mount) restore(w *world, backup *disk) {
	w.trace("the file server returns with %q", backup.below(""))
	m.loseWrites(w)
	d := m.disk
	clear(d.at)
	clear(d.deleted)
	clear(m.shadows)
	for p, i := range backup.clone().at {
		d.at[p] = i
		d.place(p)
	}
	d.flush()
	if failed, unreported := m.failure(); (failed || unreported) && len(d.at) > 0 && !m.runsOnIt() {
		for p, i := range d.at { // a gateway's write is still an edit if no revision has it or a later one
			e := i.entry()
			i.edit = !w.oracle.hasHeld(p, e) && e.MTime >= w.oracle.view().Manifest.Entry(p).MTime
		}
		return
	}
	for _, n := range m.nodes {
		n.root.bare, n.root.remake, n.root.approved = true, len(d.at) > 0, false
	}
}

// runsOnIt reports whether a daemon runs whose tree is on the mount.
func (m *mount) runsOnIt() bool {
	return slices.ContainsFunc(m.nodes, func(n *node) bool { return n.alive })
}

// failure reports whether a node is on its standby copy that can tell the log so, and whether one is that cannot.
func (m *mount) failure() (failed, unreported bool) {
	for _, n := range m.owners {
		if n.on == nil {
			failed, unreported = failed || n.alive, unreported || !n.alive
		}
	}
	return failed, unreported
}

// clone returns a copy of the directories and the complete files.
func (d *disk) clone() *disk {
	c := newDisk()
	for p, i := range d.at {
		if i.writers == 0 {
			c.at[p] = &inode{kind: i.kind, mode: i.mode, text: i.text, flushed: i.text, stamp: i.stamp, old: true}
		}
	}
	return c
}

// health returns what a probe of the node's directory on the mount finds.
func (m *mount) health(n *node) standby.Health {
	switch {
	case m.hangsFor(n):
		return standby.Unreachable
	case n.on != nil && n.root.bare && !n.root.remake:
		return standby.Empty
	}
	return standby.Healthy
}

// pathOf returns the path of an inode, and reports whether the disk has it.
func (d *disk) pathOf(i *inode) (manifest.Path, bool) {
	for p, have := range d.at {
		if have == i {
			return p, true
		}
	}
	return "", false
}
