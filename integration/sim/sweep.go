package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// sweep changes a large part of a tree at once, as a person or a script does. Sometimes it
// changes the trees of two nodes at the same time.
func (w *world) sweep() {
	k := 1
	if w.chance(0.3) {
		k = 2
	}
	for range k {
		w.after(w.some(2*time.Second), func() { w.someNode().sweeps() })
	}
}

func (n *node) sweeps() {
	if n.root.away || n.gone {
		return
	}
	w := n.w
	var files []manifest.Path
	for _, p := range n.disk.below("") {
		if i := n.disk.at[p]; i.kind != manifest.Dir && !n.disk.tornIn(p) {
			files = append(files, p)
		}
	}
	slices.SortFunc(files, manifest.Compare)
	w.rng.Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
	files = files[:len(files)*(1+w.rng.IntN(4))/4]
	pace := []time.Duration{0, time.Millisecond, 200 * time.Millisecond, 3 * time.Second}[w.rng.IntN(4)]
	into := manifest.Path(fmt.Sprintf("m%d", w.rng.IntN(3)))
	what := w.rng.IntN(7)
	for k, p := range files {
		w.after(time.Duration(k)*pace, func() {
			i := n.disk.at[p]
			if n.root.away || n.gone || i == nil || i.kind == manifest.Dir {
				return
			}
			to := into + "/" + manifest.Path(fmt.Sprintf("f%d", k))
			switch {
			case what == 0, what == 1 && k%2 == 0:
				n.removeAll(p)
			case what <= 2: // moves, and with 1 also deletions
				n.move(p, to)
			case what == 3: // copies, and then deletions
				if i.kind == manifest.File && i.writers == 0 {
					n.replace(to, i.text)
					w.after(w.some(2*time.Second), func() { n.removeAll(p) })
				}
			case what == 5: // a release that deletes first, and brings other files over a slow line
				n.removeAll(p)
				w.after(time.Duration(k+1)*w.some(4*time.Second), func() {
					if !n.root.away && !n.gone {
						n.replace(to, w.text())
					}
				})
			case what == 6: // a backup that is removed later
				if i.kind == manifest.File && i.writers == 0 {
					n.replace(p+backupSuffix, i.text)
					w.after(4*time.Second+w.some(time.Second), func() { n.removeAll(p + backupSuffix) })
				}
			case what == 4: // a directory replaces the file, sometimes only for a while
				n.removeAll(p)
				n.makeDir(p)
				if w.chance(0.5) {
					w.after(w.some(5*time.Second), func() {
						n.removeAll(p)
						n.replace(p, w.text())
					})
				}
			}
		})
	}
}

// move renames a file if the new path is free.
func (n *node) move(p, to manifest.Path) {
	if d := n.disk; d.at[to] == nil && !d.tornIn(p) && d.mkdir(to.Dir(), n.wall()) {
		d.rename(p, to, n.wall())
		n.reportChange(p, to)
	}
}
