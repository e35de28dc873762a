package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// gatewayActs makes one random change to the tree, as a gateway or a person would. The
// daemon usually gets an event about it, but not always.
func (n *node) gatewayActs() {
	if n.root.away || n.gone {
		return
	}
	w, d := n.w, n.disk
	p, q := w.somePath(), w.somePath()
	i := d.at[p]
	switch w.rng.IntN(16) {
	case 0, 1: // an editor that writes a new file and renames it
		n.replace(p, w.content())
	case 2: // an editor that removes the old file first
		if i != nil && i.kind == manifest.File {
			n.removeAll(p)
			w.after(w.some(700*time.Millisecond), func() { n.replace(p, w.text()) })
		}
	case 3, 4, 5, 6: // a slow write in place
		n.writeInPlace(p)
	case 7, 8: // rm -rf
		n.removeAll(p)
	case 9: // a slow rm -rf
		n.removeSlowly(append(d.below(p), p))
	case 10:
		if i != nil && i.kind != manifest.Symlink {
			d.chmod(i, []uint32{0o644, 0o755, 0o700}[w.rng.IntN(3)], n.wall())
			n.reportChange(p)
		}
	case 11, 12:
		// Moving a file that a power cut has damaged would make the damage an edit.
		if i != nil && d.at[q] == nil && q != p && !q.Under(p) && !d.tornIn(p) && d.mkdir(q.Dir(), n.wall()) {
			d.rename(p, q, n.wall())
			n.reportChange(p, q)
		}
	case 13: // a file becomes a directory, or the reverse
		switch {
		case i != nil && i.kind != manifest.Dir:
			n.removeAll(p)
			n.makeDir(p)
		case i != nil:
			n.removeAll(p)
			n.replace(p, w.text())
		default:
			n.makeDir(p)
		}
	case 14:
		n.link(p)
	case 15:
		if w.chance(0.2) {
			n.removeSlowly(d.below("")) // the whole tree
		} else if i != nil && i.kind == manifest.File {
			i.touch(n.wall(), true)
			n.reportChange(p)
		}
	}
}

// writeInPlace opens a file, truncates it, writes it in pieces, and closes it. The pauses
// are shorter than the quiet period, by which daemons without leases recognize a closed file.
func (n *node) writeInPlace(p manifest.Path) {
	w, d := n.w, n.disk
	if !d.mkdir(p.Dir(), n.wall()) || d.at[p] != nil && d.at[p].kind != manifest.File {
		return
	}
	i := d.at[p]
	if i == nil {
		i = d.put(p, "", n.wall())
	}
	if i.writers > 0 {
		return
	}
	i.writers++
	i.whole = i.text
	n.w.ledger.excuse(i, overwrittenByGateway)
	whole := w.content()
	n.beginWrite(whole)
	var write func(piece int)
	write = func(piece int) {
		if i.writers == 0 {
			return // a power cut has ended the gateway
		}
		if piece == 3 || w.chance(0.4) {
			i.text = whole
			i.touch(n.wall(), true)
			i.writers--
			n.finishedInode(d, i)
			return
		}
		i.text = fmt.Sprintf("torn %d of %s", piece, whole)
		w.ledger.partial[manifest.DigestOf([]byte(i.text))] = true
		i.touch(n.wall(), true)
		n.reportInodeChange(i)
		w.after(w.some(600*time.Millisecond), func() { write(piece + 1) })
	}
	i.text = ""
	i.touch(n.wall(), true)
	n.reportChange(p)
	if w.chance(0.5) {
		write(1)
	} else {
		w.after(w.some(600*time.Millisecond), func() { write(1) })
	}
}

// removeSlowly removes paths one by one.
func (n *node) removeSlowly(paths []manifest.Path) {
	for k, p := range paths {
		n.w.after(time.Duration(k)*20*time.Millisecond, func() {
			if !n.root.away && len(n.disk.below(p)) == 0 {
				n.removeAll(p)
			}
		})
	}
}

// text returns new, unique content.
func (w *world) text() string {
	w.texts++
	return fmt.Sprintf("text %d%s", w.texts, strings.Repeat(".", w.rng.IntN(3)))
}

// content returns new content in most cases, and sometimes content of an earlier write.
func (w *world) content() string {
	if old := w.ledger.texts; w.chance(0.1) && len(old) > 0 {
		return old[w.rng.IntN(len(old))]
	}
	return w.text()
}

// somePath returns one of a few paths. Some of them exclude each other, because one is the
// parent directory of the other.
func (w *world) somePath() manifest.Path {
	k := w.rng.IntN(w.opt.Paths)
	switch k % 4 {
	case 0:
		return manifest.Path(fmt.Sprintf("f%d", k))
	case 1:
		return manifest.Path(fmt.Sprintf("d%d", k%2))
	case 2:
		return manifest.Path(fmt.Sprintf("d%d/f%d", k%3, k))
	}
	return manifest.Path(fmt.Sprintf("d%d/e/f%d", k%3, k))
}
