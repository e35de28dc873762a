package sim

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// mount models a shared mount, which is the tree of several nodes. It has one disk and no
// leases, and looks may return a slightly older state. The nodes learn one after another that
// the steward has changed. Nothing fences a former steward, so it may finish a step much later.
type mount struct {
	id      string
	disk    *disk
	owners  []*node // the nodes whose settings name the mount
	nodes   []*node // those of them whose tree is there now
	steward *node
	epoch   uint64
	renewed bool                     // the directory was emptied and has got a new marker
	named   int                      // length of the log that names the steward
	shadows map[manifest.Path]shadow // the state of each path before its last change
	late    map[manifest.Path]*inode // the file that a steward has last written late to each path

	backup     *disk       // what the file server may return with
	onProposal func(*node) // called when a proposal from the mount is committed, unless nil
	outage     outage
}

type shadow struct {
	was *inode
	at  time.Time // time of the change
	by  *node     // the node that made the change, and sees it at once
}

const (
	// maxCacheAge is how old the state that a look returns may be.
	maxCacheAge = 100 * time.Millisecond
	// stewardTimeout is how long a steward may be down before the leader names another one.
	stewardTimeout = 4 * time.Second
)

// mountAll gives the nodes the same disk.
func (w *world) mountAll(nodes []*node) {
	m := &mount{
		id: "m-sim", disk: nodes[0].disk, backup: newDisk(), owners: nodes, nodes: slices.Clone(nodes),
		shadows: map[manifest.Path]shadow{}, late: map[manifest.Path]*inode{},
	}
	w.mount = m
	first := nodes[0]
	first.disk.changed = func(p manifest.Path, was *inode) { m.shadows[p] = shadow{was, w.now, nil} }
	for _, n := range nodes {
		n.on, n.leases, n.disk, n.rules.by, n.rules.lately = m, false, first.disk, first.rules.by, first.rules.lately
		if w.opt.Outages > 0 {
			n.standby = newStandbyCopy(n)
		}
	}
	m.scheduleOutages(w, w.opt.Outages)
	m.watch(w)
}

// watch names stewards, as a leader does. It replaces a steward that has been down for long, and
// sometimes a living one, as if the leader could not reach it.
func (m *mount) watch(w *world) {
	s := m.steward
	down := s == nil || !s.alive && w.now.Sub(s.downAt) >= stewardTimeout ||
		m.hangsFor(s) && w.now.Sub(m.outage.since) >= stewardTimeout
	if w.quorate(w.voters) && (down || !w.faultsEnded && w.chance(0.02)) {
		for _, n := range m.nodes {
			if n.alive && n != s && !n.gone && !m.hangsFor(n) {
				m.steward = n
				m.epoch++
				m.named = len(w.log)
				w.trace("node %d is the steward, epoch %d", n.index, m.epoch)
				for _, o := range m.nodes {
					o.notifyLocationSoon()
				}
				break
			}
		}
	}
	for _, n := range m.nodes {
		if m.renewed && n.alive && n.loop.Status().Joiner {
			n.notifyLocationSoon() // another node may know the files by now
		}
	}
	w.after(time.Second, func() { m.watch(w) })
}

// diskUsers returns the nodes that have the same disk as n, including n.
func (n *node) diskUsers() []*node {
	if n.on == nil {
		return []*node{n}
	}
	return n.on.nodes
}

// markerRenewed is called when n has made or found a new marker. The other nodes accept that marker
// without an operator.
func (m *mount) markerRenewed(n *node) {
	m.renewed = true
	for _, o := range m.nodes {
		o.root.remake = o.root.bare
	}
	n.post(loop.LocationChanged{Unknown: true})
	n.acting = false
	n.notifyLocationSoon()
}

// knownTo reports whether the log or another node of the mount tells n that the files are known.
func (m *mount) knownTo(n *node) bool {
	return !m.renewed || slices.ContainsFunc(m.nodes, func(o *node) bool {
		return o != n && o.alive && !o.root.bare && !o.loop.UnknownHeld()
	})
}

// notifyLocationSoon informs the node's loop as the real mountDetector does, which learns of a new
// steward together with the commits. Sometimes it is just informing the log itself, which
// takes some seconds at most. The delays of later would be too long, up to
// half a minute.
func (n *node) notifyLocationSoon() {
	most := time.Second
	if !n.w.faultsEnded && n.w.chance(0.05) {
		most = 5 * time.Second
	}
	n.w.after(n.w.some(most), n.whileRunning(n.notifyLocation))
}

// notifyLocation tells a node's loop which node is the steward now.
func (n *node) notifyLocation() {
	if n.on == nil {
		if n.standby != nil {
			n.post(loop.LocationChanged{})
		}
		return
	}
	if n.applied < n.on.named { // the node has not read this part of the log yet
		n.notifyLocationSoon()
		return
	}
	p := loop.LocationChanged{Mount: n.on.id, Epoch: n.on.epoch, Acting: n.on.steward == n, Known: n.on.knownTo(n)}
	p.Failed, p.MayHaveFailed = n.on.failure()
	n.w.trace("node %d hears of the steward of epoch %d", n.index, p.Epoch)
	n.acting = p.Acting
	n.post(p)
}

// mayWrite reports whether the node may change the tree now. The real steward checks the log and the
// epoch file next to the tree before each step.
func (n *node) mayWrite() bool { return n.on == nil || n.acting && n.on.steward == n }

// stallDelay returns a delay between the check before a step and the step. It is not zero if the machine
// sleeps in between.
func (n *node) stallDelay() time.Duration {
	if n.on == nil || n.w.faultsEnded || !n.w.chance(0.01) {
		return 0
	}
	return n.w.some(15 * time.Second)
}

// cachedInode returns the inode that a look sees. On a mount it is sometimes the one before the last
// change.
func (n *node) cachedInode(p manifest.Path) *inode {
	i := n.disk.at[p]
	if n.on == nil || !n.w.chance(0.3) {
		return i
	}
	if s, ok := n.on.shadows[p]; ok && s.by != n && n.w.now.Sub(s.at) < maxCacheAge {
		return s.was
	}
	return i
}

// markOwnChange records that this machine has changed a path, so that it sees the change at once.
func (n *node) markOwnChange(p manifest.Path) {
	if n.on != nil {
		s := n.on.shadows[p]
		s.by = n
		n.on.shadows[p] = s
	}
}

// former reports whether the history of a path contains this content.
func (n *node) former(p manifest.Path, e manifest.Entry) bool {
	for _, c := range n.machine.History(treeName, 0, 0) {
		for _, ch := range c.Changes {
			if ch.Path == p && (ch.New.SameContent(e) || ch.Old.Entry.SameContent(e)) {
				return true
			}
		}
	}
	return false
}

// lateStep executes a step without another check. Content that it replaces is lost unless it is in
// the log. The guarantees allow that.
func (n *node) lateStep(s loop.Step) loop.StepOutcome {
	n.w.trace("node %d wakes up and does step %v %q at %d", n.index, s.Op, s.Path, s.New.Revision)
	if !n.disk.isDir(s.Path.Dir()) || n.disk.isDir(s.Path) || s.Op != loop.PutFile {
		return loop.StepSurprise
	}
	n.w.ledger.excuse(n.disk.at[s.Path], lateSteward)
	n.place(s)
	n.on.late[s.Path] = n.disk.at[s.Path]
	late, committed := n.disk.at[s.Path].entry(), n.w.oracle.view().Manifest.Entry(s.Path)
	for _, o := range n.on.nodes {
		// The write looks like an edit if it replaces one that was not read, or changes only the mode.
		if o.rules.unread[s.Path] || committed.SameContent(late) && !committed.Same(late) {
			o.excuses.grant(s.Path, lateSteward)
		}
	}
	return loop.StepDone
}
