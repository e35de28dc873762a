package setup

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds"
)

// Merge gives the trees of plans the names and options of the typed trees that have the same
// directory. It returns the other typed trees, of which those with certificates reload their gateway.
func Merge(plans []Plan, typed []config.Tree) (others []config.Tree, err error) {
	others = slices.Clone(typed)
	var all []config.Tree
	for _, p := range plans {
		for i, found := range p.Trees {
			if at := indexOfPath(others, found.Path); at >= 0 {
				t := others[at]
				t.Preset, t.Ignore = cmp.Or(t.Preset, found.Preset), slices.Concat(found.Ignore, t.Ignore)
				t.Owner, t.Hooks, t.Rollout = found.Owner, found.Hooks, found.Rollout
				p.Trees[i], others = t, slices.Delete(others, at, at+1)
			}
		}
		all = append(all, p.Trees...)
	}
	for i, t := range all {
		if slices.ContainsFunc(slices.Concat(all[:i], others), func(o config.Tree) bool { return o.Name == t.Name }) {
			return nil, fmt.Errorf("two trees are called %s: omit one, or give one another name with --tree NAME=%s", t.Name, t.Path)
		}
	}
	for i := range plans {
		plans[i].connect(others)
		plans[i].equipLinked(others)
	}
	return others, nil
}

// equipLinked gives the gateway's check to the trees that it reads through links.
func (p *Plan) equipLinked(others []config.Tree) {
	for i, t := range others {
		if linked, isLinked := kinds.WithLinkedGateway(t, p.Trees); isLinked {
			others[i] = linked
			p.Note("%s reads tree %s through a link, so that tree gets the same hooks", p.Kind, t.Name)
		}
	}
}

func indexOfPath(trees []config.Tree, path string) int {
	return slices.IndexFunc(trees, func(t config.Tree) bool { return system.Resolved(t.Path) == system.Resolved(path) })
}

// IsNew reports whether an existing node has none of the directories of a plan.
func (p Plan) IsNew(trees []config.Tree) bool {
	return !slices.ContainsFunc(p.Trees, func(t config.Tree) bool { return indexOfPath(trees, t.Path) >= 0 })
}

// TreeAt returns the tree that has a directory.
func TreeAt(trees []config.Tree, path string) (config.Tree, bool) {
	return lists.Find(trees, func(t config.Tree) bool { return system.Resolved(t.Path) == system.Resolved(path) })
}

// SettingsFor returns the keys and values that give the hooks of a plan to those trees of a node that have none.
// With complete, the gateway's own trees also get its preset, and each hook that they lack. All other settings stay.
func (p Plan) SettingsFor(trees []config.Tree, complete bool) (settings [][2]string) {
	for _, want := range p.Trees {
		have, ok := TreeAt(trees, want.Path)
		lacks := have.Hooks.SharedWith == "" && slices.Contains([]string{have.Hooks.Check, have.Hooks.Apply, have.Hooks.Health}, "")
		if ok && (!kinds.HasHooks(have) || complete && lacks) {
			settings = append(settings, kinds.Additions(have, without(want, have.TurnedOff))...)
		}
		if ok && complete && want.Preset != "" && have.Preset != want.Preset {
			settings = append(settings, [2]string{"trees." + have.Name + ".preset", want.Preset})
		}
	}

	for _, want := range p.certificateTrees(trees) {
		if have, ok := TreeAt(trees, want.Path); ok && !kinds.HasHooks(have) {
			settings = append(settings, kinds.Additions(have, want)...)
		}
	}
	return settings
}

// without returns a tree that lacks some safeguards.
func without(t config.Tree, off config.Safeguards) config.Tree {
	t.Rollout.AuthorFirst = t.Rollout.AuthorFirst && !off.AuthorFirst
	t.Hooks.SkipUnread = t.Hooks.SkipUnread && !off.SkipUnread
	if off.HealthWithin {
		t.Hooks.HealthWithin = 0
	}
	if off.HealthEvery {
		t.Hooks.HealthEvery = 0
	}
	return t
}
