package sim

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file has gateways that are stopped, backups that are restored into their trees, and the oracle for old files.

// backupOptions returns DefaultOptions with restored backups. These runs also have the rarer settings of the loop.
func backupOptions(seed uint64) Options {
	o := DefaultOptions(seed)
	rng := rand.New(rand.NewPCG(seed, 23))
	o.Chaos = time.Minute
	o.backups = 1 + rng.IntN(2)
	o.Crashes += 2
	o.lockedWrites = rng.IntN(4)
	o.treeLinks = rng.IntN(2)
	o.stockFiles = rng.IntN(3) == 0
	o.preset = []string{"", "haproxy"}[rng.IntN(2)]
	if rng.IntN(4) == 0 {
		o.clusterWins = 0.4
	}
	return o
}

// siteFiles are updated after each backup, so that most restores undo several revisions.
func siteFiles() []manifest.Path { return []manifest.Path{"site.cfg", "hosts.map", "shop.cfg"} }

// backup is a copy of a tree, with the times of its files.
type backup struct {
	files map[manifest.Path]inode
	taken int64 // by the machine's clock
}

// restoredTree is what the oracle knows about the last restore of a node.
type restoredTree struct {
	// files has what the restore has left at each path that it has changed, until a writer changes that path. nil: nothing.
	files map[manifest.Path]*inode
	// isWatched is true if the daemon ran during the restore. Files that undo one change may then be a rollback.
	isWatched bool
}

// keptCommits implements loop.Config.History.
func (n *node) keptCommits() []manifest.Commit {
	commits := n.machine.History(treeName, 0, 0)
	slices.Reverse(commits)
	return commits
}

// askGateway answers loop.AskGateway.
func (n *node) askGateway() {
	n.later(5*time.Millisecond, func() { n.post(loop.GatewayState{Stopped: n.stopped}) })
}

// stopGateway stops the gateway for some time, unless it is stopped already. People still edit its tree.
func (n *node) stopGateway(d time.Duration) {
	if n.stopped {
		return
	}

	n.w.trace("node %d: its gateway stops", n.index)
	n.stopped = true
	n.w.after(d, func() {
		n.w.trace("node %d: its gateway starts", n.index)
		n.stopped = false
	})
}

// scheduleBackup lets a node take a backup between two updates of the site, and restore it later.
func (w *world) scheduleBackup() {
	w.after(w.some(w.opt.Chaos/2), func() {
		n := w.someNode()
		w.updateSite()
		w.after(6*time.Second, func() {
			b := n.takeBackup()
			w.updateSite()
			w.after(6*time.Second+w.some(8*time.Second), func() { n.restoreBackup(b) })
		})
	})
}

// updateSite lets one gateway write the files of the site, one after another.
func (w *world) updateSite() {
	n := w.someNode()
	for k, p := range siteFiles() {
		w.after(time.Duration(k)*1500*time.Millisecond, func() {
			if !n.gone {
				n.replace(p, w.text())
			}
		})
	}
}

// takeBackup copies the tree. It leaves out files that are open or damaged, because a person who approves them would commit half a file.
func (n *node) takeBackup() backup {
	b := backup{files: map[manifest.Path]inode{}, taken: n.wall()}
	for p, i := range n.disk.at {
		if i.writers == 0 && !i.torn {
			b.files[p] = *i
		}
	}
	return b
}

// restoreBackup puts a backup in place, whether or not the gateway and the daemon run. Sometimes the power fails soon afterwards.
func (n *node) restoreBackup(b backup) {
	w := n.w
	hasTree := !n.root.away && !n.root.bare
	if n.gone || n.stopped || n.paused() || !hasTree || len(b.files) == 0 {
		return
	}

	if w.chance(0.5) {
		n.crash(false)
		w.after(w.some(3*time.Second), n.start)
	}
	if w.chance(0.6) {
		n.stopGateway(time.Second + w.some(20*time.Second))
	}
	w.trace("node %d: a backup is restored", n.index)
	changed := n.unpack(b, w.chance(0.5))
	n.reportChange(changed...)

	n.restored = restoredTree{files: map[manifest.Path]*inode{}, isWatched: n.alive}
	for _, p := range changed {
		n.restored.files[p] = n.disk.at[p]
	}

	if w.chance(0.4) {
		w.after(w.some(4*time.Second), func() {
			n.crash(true)
			w.after(w.some(2*time.Second), n.start)
		})
	}
}

// unpack makes the tree equal to a backup, and returns the paths that it has changed.
// With all, it also writes the files that are equal, as tar does. Otherwise it works like rsync.
func (n *node) unpack(b backup, all bool) (changed []manifest.Path) {
	d := n.disk
	for _, p := range slices.Backward(d.below("")) {
		if old, has := b.files[p]; !has || old.kind != d.at[p].kind {
			n.w.ledger.excuse(d.at[p], overwrittenByGateway)
			d.set(p, nil)
			changed = append(changed, p)
		}
	}

	for _, p := range slices.SortedFunc(maps.Keys(b.files), manifest.Compare) {
		old, there := b.files[p], d.at[p]
		equal := there != nil && there.writers == 0 && there.entry().Same(old.entry())
		switch {
		case equal && (!all || old.kind == manifest.Dir):
			continue
		case there != nil && old.kind == manifest.Dir:
			d.chmod(there, old.mode, n.wall())
		default:
			n.w.ledger.excuse(there, overwrittenByGateway)
			i := d.make(old.kind, old.mode, old.text, n.wall())
			i.stamp.MTime = old.stamp.MTime
			d.set(p, i)
		}
		changed = append(changed, p)
	}

	d.oldTimes[""] = b.taken
	for p, i := range b.files {
		if i.kind == manifest.Dir {
			d.oldTimes[p] = b.taken
		}
	}
	return changed
}

// dirTime returns the mtime of the nearest directory above a missing path. Only a restored directory has an old one.
func (n *node) dirTime(p manifest.Path) int64 {
	dir := p.Dir()
	for !n.disk.isDir(dir) {
		dir = dir.Dir()
	}

	if old, restored := n.disk.oldTimes[dir]; restored {
		return old
	}
	return n.wall()
}

// awaitsVerdict reports whether the loop has yet to hold a restore. `gatesync deploy` settles the tree before it pauses the loop.
func (n *node) awaitsVerdict() bool {
	return len(n.restored.files) > 0 && n.showsRestore() && len(n.loop.Status().Noted[loop.GuardRestored]) == 0
}

// spreadsBackup reports whether a change is the work of a restore that the disk still shows.
func (n *node) spreadsBackup(c manifest.Change) bool {
	left, restored := n.restored.files[c.Path]
	if !restored || left != n.disk.at[c.Path] || c.New.IsDir() || !c.New.Same(left.entry()) {
		return false
	}
	return n.showsRestore()
}

// showsRestore reports whether restored files with old times undo several changes that the disk had, and that the history has.
// syncer/DESIGN.md promises that such a tree is held.
func (n *node) showsRestore() bool {
	var undone []manifest.Commit // the first revision of each change
	for _, commit := range n.keptCommits() {
		for _, c := range commit.Changes {
			i, agreed := n.restored.files[c.Path], n.saved.ancestors[c.Path]
			if i == nil || i != n.disk.at[c.Path] || i.kind != manifest.File {
				continue
			}

			goesBack := c.Old.Entry.SameContent(i.entry()) && i.stamp.MTime < agreed.Stamp.MTime
			hadUpdate := agreed.Revision == commit.Revision && c.New.IsLeaf() && !c.New.SameContent(i.entry())
			isOfEarlier := func(first manifest.Commit) bool {
				wasWrittenByThen := first.ID.Node == commit.ID.Node && c.New.MTime <= first.Time
				return first.Revision == commit.Revision || n.restored.isWatched && !n.stopped && wasWrittenByThen
			}
			if goesBack && hadUpdate && !n.committed(c.Path).SameContent(i.entry()) && !slices.ContainsFunc(undone, isOfEarlier) {
				undone = append(undone, commit)
			}
		}
	}
	return len(undone) > 1
}
