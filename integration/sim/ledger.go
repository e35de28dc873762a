package sim

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// ledger has every write that a gateway has finished, and the exception if it may be lost.
type ledger struct {
	texts   []string // each content once, oldest first
	writes  []*write // oldest first
	byFile  map[fileVersion]*write
	partial map[manifest.Digest]bool // content of unfinished writes
	emptied map[changeID]bool        // proposed empty files for which an exception applied
}

// fileVersion identifies a content in one file of one disk. A rename does not change it.
type fileVersion struct {
	inode *inode
	text  string
}

type changeID struct {
	changeset manifest.ChangesetID
	path      manifest.Path
}

type write struct {
	fileVersion
	node   *node
	disk   *disk
	digest manifest.Digest
	since  manifest.Revision // the newest revision of the log at the time of the write
	excuse exception
}

func newLedger() ledger {
	return ledger{byFile: map[fileVersion]*write{}, partial: map[manifest.Digest]bool{}, emptied: map[changeID]bool{}}
}

// wrote records a finished write. It replaces an earlier write of the same content to the same file.
func (l *ledger) wrote(n *node, d *disk, i *inode) {
	if !slices.Contains(l.texts, i.text) {
		l.texts = append(l.texts, i.text)
	}
	v := fileVersion{i, i.text}
	if l.byFile[v] == nil {
		l.byFile[v] = &write{}
		l.writes = append(l.writes, l.byFile[v])
	}
	*l.byFile[v] = write{fileVersion: v, node: n, disk: d, digest: i.entry().Digest, since: n.w.oracle.last}
}

// writeOf returns the write that gave i its present content, or nil if no gateway finished one.
func (l *ledger) writeOf(i *inode) *write {
	if i == nil {
		return nil
	}
	return l.byFile[fileVersion{i, i.text}]
}

// excuse records why the present content of i may be lost.
func (l *ledger) excuse(i *inode, reason exception) {
	if wr := l.writeOf(i); wr != nil {
		wr.excuse = reason
	}
}

// survived removes the excuse for the present content of i.
func (l *ledger) survived(i *inode) { l.excuse(i, "") }

// loseConflicts excuses the writes that the node has saved as conflicts.
func (l *ledger) loseConflicts(n *node) {
	for _, wr := range l.writes {
		if n.hasUsed(wr.disk) && slices.ContainsFunc(n.saved.conflicts, func(c conflict) bool { return c.lost.Digest == wr.digest }) {
			wr.excuse = lostWithDisk
		}
	}
}

// onRemovedDisk reports whether the written file is where no member can read it: in a tree whose
// nodes were all removed, or in the quarantine of a removed node.
func (wr *write) onRemovedDisk() bool {
	users := wr.node.diskUsers()
	if !slices.ContainsFunc(users, func(o *node) bool { return !o.gone }) && wr.disk.hasText(wr.text) {
		return true
	}
	return slices.ContainsFunc(users, func(o *node) bool {
		return o.gone && slices.ContainsFunc(o.saved.displaced, func(d displacedFile) bool { return d.inode == wr.inode })
	})
}

// checkLedger checks that each finished write is in the history, saved as a conflict, or still in its tree.
func (w *world) checkLedger() {
	retained := map[manifest.Digest]bool{}
	for _, d := range w.oracle.retained() {
		retained[d] = true
	}
	w.ledger.writes = slices.DeleteFunc(w.ledger.writes, func(wr *write) bool {
		// Content that was in the log later is not lost, even if its history was trimmed.
		switch d := wr.digest; {
		case retained[d], w.oracle.seen[d] > wr.since, w.oracle.left[d] > wr.since, w.kept(wr):
		case wr.excuse == "" && !wr.onRemovedDisk():
			w.fail("NoLoss: %q, which the gateway of node %d has written, is nowhere", wr.text, wr.node.index)
		default:
			w.use(cmp.Or(wr.excuse, lostWithDisk))
			return true // a later check does not count it again
		}
		return false
	})
}

// kept reports whether a member has the content of a write as a conflict or in the tree of the write.
func (w *world) kept(wr *write) bool {
	for _, o := range w.nodes {
		if !o.gone && (o.hasConflict(wr.digest) || o.disk == wr.disk && o.disk.hasText(wr.text)) {
			return true
		}
	}
	return false
}

// hasConflict reports whether the node has saved content as a conflict and still has it.
func (n *node) hasConflict(d manifest.Digest) bool {
	return n.store.durable[d] && slices.ContainsFunc(n.saved.conflicts, func(c conflict) bool { return c.lost.Digest == d })
}

// moved records that the content of a write has been copied to another file, and counts there from now on.
func (l *ledger) moved(from *inode, d *disk, to *inode) {
	wr := l.writeOf(from)
	if wr == nil {
		return
	}
	delete(l.byFile, wr.fileVersion)
	if l.writeOf(to) != nil { // another write with the same content is there already
		l.writes = slices.DeleteFunc(l.writes, func(o *write) bool { return o == wr })
		return
	}
	wr.inode, wr.disk = to, d
	l.byFile[wr.fileVersion] = wr
}
