package sim

import "github.com/gatesync/gatesync/manifest"

// powerCut reverts the disk to what was flushed. As with a journal, some of the older
// directory changes since the last flush survive.
func (n *node) powerCut() {
	d := n.disk
	n.store.powerCut()
	if n.on != nil {
		return // the file server has not lost its power
	}
	for _, p := range d.below("") {
		n.w.ledger.excuse(d.at[p], "lost with the power") // removed again below if the content survives
	}
	survive := n.w.rng.IntN(len(d.undo) + 1)
	for k := len(d.undo) - 1; k >= survive; k-- {
		d.undo[k]()
	}
	d.undo = nil
	newest := n.w.oracle.view().Manifest
	for _, p := range d.below("") {
		if i := d.at[p]; i.kind == manifest.File {
			n.tear(p, i, newest.Entry(p))
		}
	}
	for k := range n.saved.displaced {
		if i := n.saved.displaced[k].inode; i.text != i.flushed {
			n.w.ledger.excuse(i, "lost with the power")
			i.text, i.writers = i.flushed, 0
		}
	}
	n.rules.adrift(d)
	for _, p := range d.below("") {
		if i := d.at[p]; i.text == i.flushed {
			n.w.ledger.hold(n, i)
		}
	}
}

// forgetsTorn is called when nothing tells a damaged file that was never recorded from a new one any
// more: the history does not reach back to what the disk has followed, or its root is approved.
func (n *node) forgetsTorn() {
	for p, i := range n.disk.at {
		if _, recorded := n.saved.ancestors[p]; i.torn && i.text == "" && !recorded {
			n.w.ledger.untold[p] = true
		}
	}
}

// tear reverts a file to its flushed content. If the log or the ancestor already has its
// content, the file becomes empty instead, because that is the damage that the loop must not
// take for an edit. Other files are as they were before the last write.
func (n *node) tear(p manifest.Path, i *inode, newest manifest.Entry) {
	i.writers = 0
	a, d := n.saved.ancestors[p], manifest.DigestOf([]byte(i.text))
	agreed := a.Entry.Digest == d
	switch {
	case i.text == i.flushed && i.text != "":
		return
	case agreed && a.Stamp != i.stamp: // the same content was written twice, so either version looks the same
		i.flushed = i.text
		return
	case agreed, newest.Digest == d:
		i.text, i.torn = "", true
	case i.flushed == "":
		delete(n.disk.at, p)
		return
	default:
		i.text = i.flushed
	}
	i.touch(n.wall(), true)
}
