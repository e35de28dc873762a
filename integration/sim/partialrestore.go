package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// restoreOptions returns DefaultOptions with an operator who restores single held paths, and approves nothing.
func restoreOptions(seed uint64) Options {
	o := DefaultOptions(seed)
	o.Sweeps, o.Limit = 3, manifest.DeleteLimit{Count: 2, Percent: 30}
	if seed%2 == 0 {
		o = CheckOptions(seed)
	}
	o.restores, o.Rulings, o.Unmounts = 12, 0, 0
	return o
}

// leftChange is a change that was held when an operator restored a path of its node.
type leftChange struct {
	loop.Note
	restored manifest.Path
	life     int // of the daemon that got the command
}

// restoreOne restores one held path, and sometimes retries all others afterwards.
func (n *node) restoreOne() {
	if !n.alive {
		return
	}
	st := n.loop.Status()
	held := slices.Concat(st.Noted[loop.GuardCheck], st.Noted[loop.GuardMassDelete])
	if len(held) == 0 {
		return
	}
	restored := held[n.w.rng.IntN(len(held))]
	if n.left == nil {
		n.left = map[manifest.Path]leftChange{}
	}
	for _, p := range held {
		// A new directory is committed with any file that a writer puts into it.
		if note := st.Notes[p]; !note.Entry.IsDir() && note.Entry.Same(n.disk.at[p].entry()) {
			n.left[p] = leftChange{note, restored, n.life}
		}
	}
	n.rule(loop.Restore, restored)
	if n.w.chance(0.3) {
		n.later(3*time.Second, func() { n.rule(loop.Retry) })
	}
}

// rewritten forgets the left changes at, above and below paths that a writer has changed.
func (n *node) rewritten(paths ...manifest.Path) {
	for _, q := range paths {
		maps.DeleteFunc(n.left, func(p manifest.Path, _ leftChange) bool { return p == q || p.Under(q) || q.Under(p) })
		maps.DeleteFunc(n.restored.files, func(p manifest.Path, _ *inode) bool { return p == q || p.Under(q) || q.Under(p) })
	}
}

// deletedElsewhere forgets the directories above a path that another node has deleted. That commit may empty them, and not the restore.
func (n *node) deletedElsewhere(q manifest.Path) {
	maps.DeleteFunc(n.left, func(p manifest.Path, _ leftChange) bool { return q.Under(p) })
}

// checkNoneLeft checks that a restore causes no commit. It ends when the operators begin to approve.
func (n *node) checkNoneLeft(changes []manifest.Change) {
	maps.DeleteFunc(n.left, func(_ manifest.Path, left leftChange) bool { // a crash came before any effect
		return left.life != n.life && !n.disk.at[left.restored].entry().Same(n.committed(left.restored))
	})
	for _, c := range changes {
		left, ok := n.left[c.Path]
		if ok && !n.w.lenient && left.Base == c.Expect && left.Entry.Same(c.New) {
			n.w.fail("NoSurpriseDelete: node %d proposes %q, which the restore of %q has left", n.index, c.Path, left.restored)
		}
	}
}
