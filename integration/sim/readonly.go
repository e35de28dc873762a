package sim

import (
	"maps"

	"github.com/gatesync/gatesync/manifest"
)

// randomEditSetting returns the setting for edits of a new node.
func (w *world) randomEditSetting() manifest.Edits {
	if w.opt.ReadOnly == 0 || !w.chance(w.opt.ReadOnly) {
		return manifest.EditsOffered
	}
	return []manifest.Edits{manifest.EditsReported, manifest.EditsRepaired}[w.rng.IntN(2)]
}

// settings returns the setting for edits at a start. An operator may have changed it since the
// last run.
func (n *node) settings() manifest.Edits {
	w := n.w
	if w.opt.ReadOnly == 0 || w.faultsEnded || n.life == 1 || !w.chance(0.5) {
		return n.edits
	}
	was := n.edits
	now := w.randomEditSetting()
	if was != now {
		w.trace("node %d: edits are %v from now on", n.index, now)
	}
	return now
}

// recordReadOnly records whether the tree accepts the edit that a gateway has just made at a path. For
// an edit while the daemon is down, the setting of the last run counts.
func (r *nodeOracle) recordReadOnly(n *node, p manifest.Path) {
	if n.edits != manifest.EditsOffered {
		r.readOnly[p] = true
		return
	}
	if n.saved.closed && !n.alive {
		return
	}
	delete(r.readOnly, p)
	if n.disk.at[p] == nil { // a whole directory may have been moved
		maps.DeleteFunc(r.readOnly, func(q manifest.Path, _ bool) bool { return q.Under(p) })
	}
}
