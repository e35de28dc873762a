package target

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
)

// A path that a cluster begins to ignore leaves the committed tree, although no writer has deleted it.
// So it stays on a target, even if that has an exception for it or takes no rules from a push.

// sourceIgnore compiles the rules of a source. Invalid ones ignore nothing.
func sourceIgnore(r cluster.Rules) *manifest.Ignore {
	if isPlain(r.Preset) && len(r.Ignore) == 0 {
		return nil
	}
	ignore, _ := manifest.NewIgnore("", slices.Concat(presetPatterns(r.Preset), r.Ignore))
	return ignore
}

// ignoredBySource returns the entries that the source lacks because it ignores or skips them.
func (x *treeReceiver) ignoredBySource() map[manifest.Path]bool {
	ignore, ignored := sourceIgnore(rulesFor(x.tree.Name, x.hello.GetSourceRules())), map[manifest.Path]bool{}
	for i := range x.disk {
		v := &x.disk[i]
		if (x.gone[v.Path] || isUnseen(v)) && (ignore.Match(v.Path, v.Entry.IsDir()) || manifest.AtOrUnderAny(v.Path, x.skip)) {
			ignored[v.Path] = true
		}
	}
	return ignored
}
