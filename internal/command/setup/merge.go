package setup

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/policy/setting"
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
	}
	return others, nil
}

func indexOfPath(trees []config.Tree, path string) int {
	return slices.IndexFunc(trees, func(t config.Tree) bool { return resolved(t.Path) == resolved(path) })
}

// IsNew reports whether an existing node has none of the directories of a plan.
func (p Plan) IsNew(trees []config.Tree) bool {
	return !slices.ContainsFunc(p.Trees, func(t config.Tree) bool { return indexOfPath(trees, t.Path) >= 0 })
}

// Missing returns lines that say what the trees of an existing node lack of a plan. A hook that the
// node has is never reported, because the operator may have chosen it.
func Missing(p Plan, trees []config.Tree) (lines []string) {
	indented := func(indent string, settings []string) {
		for _, line := range settings {
			lines = append(lines, indent+line)
		}
	}
	for _, want := range p.Trees {
		at := indexOfPath(trees, want.Path)
		if at < 0 {
			lines = append(lines, fmt.Sprintf("--gateway %s has a tree that `trees` lacks:", p.Kind), "  - name: "+want.Name)
			indented("    ", want.Settings())
			continue
		}
		have := trees[at]
		if have.Preset != want.Preset {
			lines = append(lines, fmt.Sprintf("--gateway %s has another preset: run `gatesync preset %s --tree %s`",
				p.Kind, want.Preset, have.Name))
		}
		h := have.Hooks
		h.Check, h.Apply = cmp.Or(h.Check, want.Hooks.Check), cmp.Or(h.Apply, want.Hooks.Apply)
		h.Health = cmp.Or(h.Health, want.Hooks.Health)
		if h != have.Hooks {
			h.Timeout, h.HealthAfter = cmp.Or(h.Timeout, want.Hooks.Timeout), cmp.Or(h.HealthAfter, want.Hooks.HealthAfter)
			h.PIDFile = cmp.Or(h.PIDFile, want.Hooks.PIDFile)
			lines = append(lines, fmt.Sprintf("--gateway %s has hooks that tree %s lacks; write this there, and run the command again:",
				p.Kind, have.Name), "  hooks:")
			indented("    ", h.Settings())
		}
	}
	return lines
}

// HooksFor returns the keys and values that give the hooks of a plan to those trees of a node that have none.
func (p Plan) HooksFor(trees []config.Tree) (settings [][2]string) {
	for _, want := range slices.Concat(p.Trees, p.certificateTrees(trees)) {
		if at := indexOfPath(trees, want.Path); at >= 0 && !HasHooks(trees[at]) {
			settings = append(settings, Additions(trees[at], want)...)
		}
	}
	return settings
}

// Additions returns the keys and values of the hooks, the rollout and the owner that are set in want and not in have.
func Additions(have, want config.Tree) (settings [][2]string) {
	prefix := "trees." + have.Name + "."
	for _, group := range []string{"hooks", "rollout"} {
		had, wanted := setting.Field(&have, group), setting.Field(&want, group)
		for i := range wanted.NumField() {
			if had.Field(i).IsZero() && !wanted.Field(i).IsZero() {
				key := prefix + group + "." + wanted.Type().Field(i).Tag.Get("yaml")
				settings = append(settings, [2]string{key, fmt.Sprint(wanted.Field(i))})
			}
		}
	}
	if have.Owner == "" && want.Owner != "" {
		settings = append(settings, [2]string{prefix + "owner", want.Owner})
	}
	return settings
}
