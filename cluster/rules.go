package cluster

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// Rules decide which files of a tree are replicated, and in which order they are
// written. They are settings of each node and should be the same on all nodes.
type Rules struct {
	Preset string   // "" is "plain"
	Ignore []string // patterns beside those of the preset
}

func (r Rules) preset() string { return cmp.Or(r.Preset, "plain") }

// CommonRules returns the rules that most nodes have for a tree. If several are as
// frequent, it returns those that come first.
func CommonRules(all []Rules) Rules {
	var kinds []Rules
	var count []int
	for _, r := range all {
		i := slices.IndexFunc(kinds, func(k Rules) bool { return r.Differs(k) == "" })
		if i < 0 {
			i, kinds, count = len(kinds), append(kinds, r), append(count, 0)
		}
		count[i]++
	}
	if len(kinds) == 0 {
		return Rules{}
	}
	return kinds[slices.Index(count, slices.Max(count))]
}

// Differs says in words how r differs from the common rules, and "" if it does not.
func (r Rules) Differs(common Rules) string {
	var parts []string
	if r.preset() != common.preset() {
		parts = append(parts, "preset "+r.preset()+" instead of "+common.preset())
	}
	if more := lists.Without(r.Ignore, common.Ignore); len(more) > 0 {
		parts = append(parts, "also ignore "+strings.Join(more, " "))
	}
	if less := lists.Without(common.Ignore, r.Ignore); len(less) > 0 {
		parts = append(parts, "no ignore "+strings.Join(less, " "))
	}
	// The order matters only if a pattern makes an exception of an earlier one.
	excepts := slices.ContainsFunc(r.Ignore, func(p string) bool { return strings.HasPrefix(p, "!") })
	if len(parts) == 0 && excepts && !slices.Equal(r.Ignore, common.Ignore) {
		parts = append(parts, "ignore in another order")
	}
	return strings.Join(parts, ", ")
}

// With returns r with further patterns.
func (r Rules) With(patterns []string) Rules {
	return Rules{Preset: r.preset(), Ignore: slices.Concat(r.Ignore, lists.Without(patterns, r.Ignore))}
}
