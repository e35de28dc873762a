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
	before := d.below("")
	for _, p := range before {
		n.w.ledger.excuse(d.at[p], lostWithPower) // removed again below if the content survives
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
			n.w.ledger.excuse(i, lostWithPower)
			i.text, i.writers = i.flushed, 0
		}
	}
	for _, p := range before {
		d.deleted[p] = d.deleted[p] || d.at[p] == nil
	}
	n.rules.afterPowerCut(d)
	for _, p := range d.below("") {
		if i := d.at[p]; i.text == i.flushed {
			n.w.ledger.survived(i)
		}
	}
}

// excuseUnrecorded is called when the history does not reach back to the revision that the disk has
// followed. The daemon then cannot tell a damaged file or its own unrecorded write from an edit.
func (n *node) excuseUnrecorded() {
	for p, i := range n.disk.at {
		switch a, recorded := n.saved.ancestors[p]; {
		case i.torn && i.text == "" && !recorded:
			n.excuses.grant(p, damagedAsNew)
		case n.disk.placed[p][entryKeyOf(i.entry())] && !a.Entry.Same(i.entry()):
			n.excuses.grant(p, unrecordedWrite)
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
