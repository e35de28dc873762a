package sim

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
)

// CheckOptions returns DefaultOptions for a cluster whose nodes have a check.
func CheckOptions(seed uint64) Options {
	o := DefaultOptions(seed)
	o.Checks = true
	o.Sweeps, o.Limit = 0, manifest.DeleteLimit{Count: 1 << 30, Percent: 100}
	return o
}

// included is the path that some files need, as a configuration needs a file that it includes.
const included manifest.Path = "d1"

// checkedTree is what a check sees.
type checkedTree map[manifest.Path]manifest.Entry

func isWrong(e manifest.Entry) bool  { return e.HasContent() && e.Digest[0]%8 == 0 }
func includes(e manifest.Entry) bool { return e.HasContent() && e.Digest[0]%8 == 1 }

// passesCheck is the check of all nodes. It refuses wrong files, and files that lack what they include.
func (w *world) passesCheck(tree checkedTree) bool {
	if w.lenient {
		return true
	}
	for p, e := range tree {
		if w.faultOf(p, e) != "" {
			return false
		}
		if w.opt.releases == 0 && p != "keep" && (isWrong(e) || includes(e) && tree[included].Absent()) {
			return false
		}
	}
	return true
}

// check runs the check on a batch and offers what passes, as the executor does: the batch with
// the edits that were refused before, or else the batch alone.
func (n *node) check(e loop.Propose) {
	n.rules.offer(n, e)
	n.checkNoneLeft(e.Changes)
	if !n.w.opt.Checks {
		n.offer(e)
		return
	}
	n.later(time.Millisecond, func() {
		refused := slices.DeleteFunc(n.loop.Unchecked(), func(r manifest.Change) bool {
			return slices.ContainsFunc(e.Changes, func(c manifest.Change) bool { return c.Path == r.Path })
		})
		n.checkNoneLeft(refused)
		for _, e.Changes = range [][]manifest.Change{append(refused, e.Changes...), e.Changes} {
			if n.hasContent(e.Changes) && n.w.passesCheck(n.treeWith(e.Changes)) {
				n.later(50*time.Millisecond, func() { n.offer(e) })
				return
			}
		}
		n.w.trace("node %d: the check refuses batch %d", n.index, e.Batch)
		n.later(50*time.Millisecond, func() { n.post(loop.Proposed{Batch: e.Batch, Unchecked: repair.Plain("wrong")}) })
	})
}

// hasContent reports whether the node's store has the content of all changes. A crash may have
// lost that of a refused edit.
func (n *node) hasContent(changes []manifest.Change) bool {
	return !slices.ContainsFunc(changes, func(c manifest.Change) bool { return c.New.HasContent() && !n.store.has(c.New.Digest) })
}

// treeWith returns the committed tree, as the node knows it, with some changes.
func (n *node) treeWith(changes []manifest.Change) checkedTree {
	tree := checkedTree{}
	if v, ok := n.view(); ok {
		v.Manifest.All(func(p manifest.Path, node manifest.Node) bool { tree[p] = node.Entry; return true })
	}
	for _, c := range changes {
		tree[c.Path] = c.New
	}
	return tree
}

// correctSome lets people delete the wrong files of most nodes, after the faults have ended.
func (w *world) correctSome() {
	for _, n := range w.nodes {
		if !w.opt.Checks || w.opt.releases > 0 || n.gone || w.chance(0.2) {
			continue
		}
		w.after(10*time.Second+w.some(20*time.Second), func() {
			for _, p := range n.disk.below("") {
				if p != "keep" && isWrong(n.disk.at[p].entry()) {
					n.removeAll(p)
				}
			}
		})
	}
}

// approveRefused lets operators follow the manual for a tree that takes no edits, which rechecks only what was approved since its start.
func (w *world) approveRefused() {
	for _, n := range w.nodes {
		if !n.alive || n.edits == manifest.EditsOffered {
			continue
		}

		refused := slices.Clone(n.loop.Status().Noted[loop.GuardCheck])
		refused = slices.DeleteFunc(refused, func(p manifest.Path) bool { return n.approvedIn[p] == n.life })
		if len(refused) > 0 {
			n.rule(loop.Approve, refused...)
		}
	}
}
