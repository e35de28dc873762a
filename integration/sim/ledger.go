package sim

import "github.com/gatesync/gatesync/manifest"

// ledger has every content that a gateway has finished writing, and the excuse if it may be
// lost. There are three excuses: its own gateway has replaced or removed it, a power cut came
// before it was captured, or its node was removed.
type ledger struct {
	texts  []string // in the order in which they were first written
	fates  map[string]*fate
	torn   map[manifest.Digest]bool // content of unfinished writes
	untold map[manifest.Path]bool   // emptied files that may be taken for new ones
}

type fate struct {
	node   *node             // the last node that wrote the content
	since  manifest.Revision // the newest revision of the log at that time
	excuse string
}

func newLedger() ledger {
	return ledger{fates: map[string]*fate{}, torn: map[manifest.Digest]bool{}, untold: map[manifest.Path]bool{}}
}

func (l *ledger) wrote(n *node, i *inode) {
	if l.fates[i.text] == nil {
		l.texts = append(l.texts, i.text)
	}
	l.fates[i.text] = &fate{node: n, since: n.w.oracle.last}
}

// excuse records why the content of i may be lost.
func (l *ledger) excuse(i *inode, why string) {
	if i == nil || i.kind != manifest.File {
		return
	}
	if f := l.fates[i.text]; f != nil {
		f.excuse = why
	}
}

// hold removes the excuse for the content of i, which n still has. Another node may have written
// the same content later, and removed it.
func (l *ledger) hold(n *node, i *inode) {
	if f := l.fates[i.text]; f != nil && i.kind == manifest.File {
		f.node, f.excuse = n, ""
	}
}

func (l *ledger) excuseText(d manifest.Digest, why string) {
	for _, text := range l.texts {
		if manifest.DigestOf([]byte(text)) == d {
			l.fates[text].excuse = why
		}
	}
}

func (l *ledger) excuseNode(n *node, why string) {
	for _, f := range l.fates {
		if f.node == n {
			f.excuse = why
		}
	}
}

// checkLedger checks that all finished content without an excuse is in the history, kept
// aside, or still in its tree.
func (w *world) checkLedger() {
	retained := map[manifest.Digest]bool{}
	for _, d := range w.oracle.retained() {
		retained[d] = true
	}
	for _, text := range w.ledger.texts {
		f, d := w.ledger.fates[text], manifest.DigestOf([]byte(text))
		// Content that was in the log later is not lost, even if its history was trimmed.
		logged := retained[d] || w.oracle.seen[d] > f.since || w.oracle.left[d] > f.since
		if f.excuse == "" && !logged && !w.kept(f.node, text) {
			w.fail("NoLoss: %q, which the gateway of node %d has written, is nowhere", text, f.node.index)
		}
	}
}

func (w *world) kept(n *node, text string) bool {
	d := manifest.DigestOf([]byte(text))
	for _, o := range w.nodes {
		if !o.gone && o.keepsAside(d) {
			return true
		}
	}
	for _, i := range n.disk.at {
		if i.text == text {
			return true
		}
	}
	return false
}

// keepsAside reports whether the node has recorded content as a conflict and still has it.
func (n *node) keepsAside(d manifest.Digest) bool {
	for _, a := range n.saved.asides {
		if a.lost.Digest == d && n.store.durable[d] {
			return true
		}
	}
	return false
}
