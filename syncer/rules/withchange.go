package rules

import (
	"maps"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// WithChange returns s with a change that was made to another set. A key that s has changed too keeps its value,
// and a list gets both changes.
func (s Set) WithChange(before, after Set) Set {
	changed := Set{}
	maps.Copy(changed, s)

	for _, key := range slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after))) {
		switch {
		case slices.Equal(s[key], before[key]):
			changed[key] = after[key]
		case isList(key):
			added, dropped := lists.Without(after[key], before[key]), lists.Without(before[key], after[key])
			changed[key] = lists.AppendNew(lists.Without(s[key], dropped), added...)
		}
	}

	maps.DeleteFunc(changed, func(_ string, values []string) bool { return len(values) == 0 })
	return changed
}
