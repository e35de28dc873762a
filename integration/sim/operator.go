package sim

import (
	"maps"
	"slices"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// ruleSome lets an operator decide about held paths at random.
func (n *node) ruleSome() {
	if !n.alive {
		return
	}
	verb := []loop.Verb{loop.Approve, loop.Restore, loop.Retry}[n.w.rng.IntN(3)]
	var paths []manifest.Path
	if held := n.held(); len(held) > 0 && n.w.chance(0.5) {
		paths = append(paths, held[n.w.rng.IntN(len(held))])
	}
	n.rule(verb, paths...)
}

func (n *node) held() []manifest.Path {
	return slices.SortedFunc(maps.Keys(n.loop.Status().Notes), manifest.Compare)
}

// holds reports whether the node's status names p as held.
func (n *node) holds(p manifest.Path) bool {
	_, held := n.loop.Status().Notes[p]
	return held
}

// excuseApproved excuses the held paths that an approval names, and the held directories above them.
func (n *node) excuseApproved(paths []manifest.Path) {
	for _, p := range n.held() {
		if len(paths) == 0 || slices.ContainsFunc(paths, func(q manifest.Path) bool { return p == q || p.Under(q) || q.Under(p) }) {
			n.excuses.grant(p, approvedPath)
			n.approvedIn[p] = n.life
		}
	}
}

// excuseApprovedRoot excuses the paths at which an approved root differs from the log.
func (n *node) excuseApprovedRoot() {
	committed := n.w.oracle.view().Manifest
	paths := n.disk.below("")
	committed.All(func(p manifest.Path, _ manifest.Node) bool { paths = append(paths, p); return true })
	for _, p := range paths {
		if !n.disk.at[p].entry().Same(committed.Entry(p)) {
			n.excuses.grant(p, approvedRoot)
		}
	}
}

// rule executes an operator's command for held paths, or for all of them if there are no paths.
func (n *node) rule(verb loop.Verb, paths ...manifest.Path) {
	if n.on.hangsFor(n) {
		return // the daemon refuses it
	}
	n.w.trace("node %d operator says %d of %q (all: %v), held is %q", n.index, verb, paths, len(paths) == 0, n.held())
	if verb == loop.Approve {
		n.excuseApproved(paths)
	}
	n.post(loop.Ruling{Verb: verb, Paths: paths})
	if len(paths) == 0 && verb != loop.Retry && n.root.bare {
		n.root.remake, n.root.approved = true, verb == loop.Approve
	}
}

// ruleOnAllHeld lets the operators of all nodes decide about everything that is held. It reports
// whether there was anything.
func (w *world) ruleOnAllHeld() (spoke bool) {
	for _, n := range w.nodes {
		if !n.gone && len(n.held()) > 0 {
			spoke = true
			n.rule([]loop.Verb{loop.Approve, loop.Restore}[w.rng.IntN(2)])
		}
	}
	return spoke
}
