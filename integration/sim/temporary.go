package sim

import (
	"fmt"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file has the writers that use temporary names, and the oracle for those names.

// stagedFile is a file under a temporary name, and the path that it will get.
type stagedFile struct{ temporary, final manifest.Path }

// deployStaged writes some files under temporary names, with pauses, and then renames them all, as
// rsync --delay-updates and dpkg do. Sometimes the program is killed and leaves them.
func (n *node) deployStaged() {
	w := n.w
	var files []stagedFile
	var next func(left int)
	next = func(left int) {
		switch {
		case n.root.away || n.gone:
		case left > 0:
			final := w.somePath()
			form := []string{".f%d.Ab3dEf", "deploy%d.tmp", "f%d.dpkg-new"}[w.rng.IntN(3)]
			p := final.Dir().Join(fmt.Sprintf(form, len(w.oracle.temporary)))
			w.oracle.temporary[p] = w.now
			n.replace(p, w.text())
			files = append(files, stagedFile{p, final})
			w.after(w.some(3*time.Second), func() { next(left - 1) })
		case w.chance(0.8):
			for _, f := range files {
				n.renameStaged(f)
			}
		}
	}
	next(1 + w.rng.IntN(4))
}

// renameStaged gives a file its final name, unless it is gone or damaged, or a directory has that name.
func (n *node) renameStaged(f stagedFile) {
	d := n.disk
	if d.at[f.temporary] == nil || d.tornIn(f.temporary) || d.isDir(f.final) {
		return
	}
	n.w.ledger.excuse(d.at[f.final], overwrittenByGateway)
	d.rename(f.temporary, f.final, n.wall())
	n.reportChange(f.temporary, f.final)
}

// checkTemporary checks that a commit adds no temporary file that is young. An operator who
// approves a held path wants it at once.
func (o *oracle) checkTemporary(w *world, c manifest.Commit) {
	for _, ch := range c.Changes {
		if made, ok := o.temporary[ch.Path]; ok && ch.New.IsLeaf() && w.opt.Rulings == 0 && w.now.Sub(made) < loop.TemporaryDelay {
			w.fail("Unattended: revision %d has %q, which is %v old", c.Revision, ch.Path, w.now.Sub(made))
		}
	}
}
