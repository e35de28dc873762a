package loop

import (
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// Unfinished returns a path at or below one of these whose edit or committed change is under way, or the zero value.
// A busy file counts only if it is named itself or lacks a change.
func (l *Loop) Unfinished(paths []manifest.Path) (found Trouble) {
	if !l.mayAct() || l.root.phase != member {
		return Trouble{paths[0], "the tree has not been compared with the cluster yet"}
	}
	if l.awaitsRecheck(l.works.mark + 1) {
		for p := range l.refusals.seen {
			if slices.Contains(paths, p) || slices.ContainsFunc(paths, p.Under) {
				return Trouble{p, "it is checked again"}
			}
		}
	}
	l.works.each(func(w *work) bool {
		if slices.Contains(paths, w.path) || slices.ContainsFunc(paths, w.path.Under) && (w.count().awaited || w.news.pending > 0) {
			found = Trouble{w.path, w.trouble.why}
		}
		return found.Path == ""
	})
	return found
}
