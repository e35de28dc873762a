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

// rule executes an operator's command for held paths, or for all of them if there are no paths.
func (n *node) rule(verb loop.Verb, paths ...manifest.Path) {
	n.w.trace("node %d operator says %d of %q (all: %v), held is %q", n.index, verb, paths, len(paths) == 0, n.held())
	n.rules.ruled(n, verb, paths)
	n.post(loop.Ruling{Verb: verb, Paths: paths})
	if len(paths) == 0 && verb != loop.Retry && n.root.bare {
		n.root.remake, n.root.approved = true, verb == loop.Approve
	}
}

// speak lets the operators of all nodes decide about everything that is held. It reports
// whether there was anything.
func (w *world) speak() (spoke bool) {
	for _, n := range w.nodes {
		if !n.gone && len(n.held()) > 0 {
			spoke = true
			n.rule([]loop.Verb{loop.Approve, loop.Restore}[w.rng.IntN(2)])
		}
	}
	return spoke
}
