package virtual

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vcluster"
	"github.com/gatesync/gatesync/manifest"
)

// This file notes the faults and the commands that may cost edits. excusesLoss judges each edit that is then really lost.

// allowLoss gives some writes an excuse, unless they have one.
func allowLoss(e excuse, writes []*write) {
	for _, w := range writes {
		w.mayBeLost = cmp.Or(w.mayBeLost, e)
	}
}

// lackedBy returns the users' writes that none of some nodes has in its trees.
func (o *oracle) lackedBy(nodes ...*vcluster.Node) []*write {
	writes := o.ledger.where(func(w *write) bool { return w.node != nil })
	for _, n := range nodes {
		files := n.Files()
		writes = slices.DeleteFunc(writes, func(w *write) bool { return files[w.file] == w.content })
	}
	return writes
}

// lostPartOfDisk notes the writes that a node has lost with its trees, its data directory, or both.
// before has the files that the trees had. An edit that is still in a tree is not gone.
func (o *oracle) lostPartOfDisk(n *vcluster.Node, part vcluster.Part, before vcluster.Files) {
	after := n.Files()
	wasThere := func(w *write) bool { return before[w.file] == w.content || w.node == n && part != vcluster.TreesOnly }

	for _, w := range o.ledger.where(func(w *write) bool { return w.node == n && wasThere(w) }) {
		isRemoval := w.content == "" && part != vcluster.DataOnly
		w.lostDisk = w.lostDisk || isRemoval || after[w.file] != w.content
	}
	for _, w := range o.lackedBy(o.c.Gateways()...) {
		w.gone = w.gone || wasThere(w)
	}
	o.of(n).files, o.of(n).edits = nil, nil
}

// lostLog notes that a node has lost its log, or the end of it.
func (o *oracle) lostLog(n *vcluster.Node, how fact) {
	o.note(n, how)
	o.of(n).joins = how == rebuilt
	if o.facts[pair] && n.Role == vcluster.Member {
		survivors := slices.DeleteFunc(o.c.Gateways(), func(g *vcluster.Node) bool { return g == n || g.Role != n.Role })
		o.keepOnly(limitPairDisk, survivors...)
	}
}

// keepOnly notes that the cluster goes on with the log of some nodes. A write that no tree has is gone with the other logs.
func (o *oracle) keepOnly(limit excuse, survivors ...*vcluster.Node) {
	allowLoss(limit, o.lackedBy(survivors...))
	for _, w := range o.lackedBy(o.c.Gateways()...) {
		wasCommitted := w.published || w.spread || !w.acknowledged.IsZero() || !w.loadedAt.IsZero()
		w.gone = w.gone || wasCommitted
	}
}

// rebuilt notes that a node has a new disk.
func (o *oracle) rebuilt(n *vcluster.Node, before vcluster.Files) {
	defer o.lock()()
	delete(o.of(n).suffered, reinstalled) // that installation went with the disk
	o.removed[n] = time.Now()
	o.lostPartOfDisk(n, vcluster.WholeDisk, before)
	o.lostLog(n, rebuilt)
}

// uninstalled notes that a node has lost its trees, and has kept its log.
func (o *oracle) uninstalled(n *vcluster.Node) {
	defer o.lock()()
	o.note(n, reinstalled)
	o.removed[n] = time.Now()
	o.of(n).files, o.of(n).edits, o.of(n).joins = nil, nil, true
}

// lostTrees notes the files that the removal of a gateway has taken.
func (o *oracle) lostTrees(n *vcluster.Node, before vcluster.Files) {
	defer o.lock()()
	o.lostPartOfDisk(n, vcluster.TreesOnly, before)
}

// restored notes the restore of a snapshot. before has the files that the trees had.
func (o *oracle) restored(n *vcluster.Node, part vcluster.Part, taken snapshot, before vcluster.Files) {
	defer o.lock()()
	m := o.of(n)
	o.lostPartOfDisk(n, part, before)
	if part != vcluster.TreesOnly {
		o.lostLog(n, restoredLog)
		m.rejoin = span{begin: time.Now()}
	}

	for path := range taken.image { // the marker of a new node gets another inode, so its tree looks like a copy
		if filepath.Base(path) == manifest.MarkerDir {
			m.joins = true
		}
	}
	if o.excuse(limitOtherRoot, !o.removed[n].Before(taken.at)) { // an image cannot bring an inode back
		o.note(n, otherRoots)
		m.joins = true
	}

	switch part {
	case vcluster.DataOnly:
		o.note(n, restoredAlone)
	case vcluster.TreesOnly:
		o.note(n, restoredTrees)
		m.backup = n.Files()
	}
}

// noteSingleOldFile takes a copy with new times for an edit, if it has changed only one file.
func (o *oracle) noteSingleOldFile(n *vcluster.Node, before, after vcluster.Files) {
	defer o.lock()()
	changed := maps.Clone(before)
	maps.Copy(changed, after)
	maps.DeleteFunc(changed, func(file, _ string) bool { return before[file] == after[file] })
	if len(changed) != 1 {
		return
	}
	for file := range changed {
		o.ledger.add(&write{node: n, file: file, text: "from a snapshot", content: after[file], impliedBy: limitOldTree})
	}
}

func (o *oracle) recovered(survivor *vcluster.Node) {
	defer o.lock()()
	o.note(survivor, recovery)
	o.keepOnly(limitRecover, survivor)
	for _, n := range o.c.Nodes() {
		if n != survivor {
			o.of(n).rejoin = span{begin: time.Now()}
		}
	}
}

// isUnseenRemoval reports whether a removal leaves the same state as the restore of the whole disk.
func (o *oracle) isUnseenRemoval(w *write) bool {
	m := o.of(w.node)
	restored, is := m.suffered[restoredAlone]
	notReadySince := is && !m.lastReady.After(restored)
	return w.content == "" && notReadySince && m.had(w.at.Add(-time.Second), noPower, noDaemon)
}

// discarding notes the start of a `gatesync restore`, for some files or for all. It discards edits that only this node has.
func (o *oracle) discarding(n *vcluster.Node, named []string) {
	files := n.Files()
	defer o.lock()()
	allowLoss(limitDiscarded, o.ledger.where(func(w *write) bool {
		isLocal := w.node == n && w.acknowledged.IsZero() && !w.spread && files[w.file] == w.content
		return isLocal && (len(named) == 0 || slices.ContainsFunc(named, w.isAtOrBelow))
	}))
}

// reverting notes the start of a command that undoes revisions. After its end, only the files that it has changed stay excused.
func (o *oracle) reverting(n *vcluster.Node) (ended func()) {
	defer o.lock()()
	begun := time.Now()
	candidates := o.ledger.where(func(w *write) bool { return w.mayBeLost == "" })
	allowLoss(exemptReverted, candidates)

	return func() {
		history, err := readHistory(n)
		if err != nil {
			o.giveUp(ruleScript, err)
		}

		defer o.lock()()
		for _, w := range candidates {
			if !slices.ContainsFunc(history[w.file], func(v version) bool { return !v.time.Before(begun) }) {
				w.mayBeLost = ""
			}
		}
	}
}
