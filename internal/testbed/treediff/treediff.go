package treediff

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Tree maps each path of a tree to a text that describes its kind, its mode, and
// its content or target. Equal entries have equal texts.
type Tree map[string]string

// maxNamed limits how many paths an error names.
const maxNamed = 12

// Differs returns an error that names the first paths in which got differs from
// want, or nil if the trees are equal.
func (want Tree) Differs(got Tree) error {
	var lines []string
	for _, p := range slices.Sorted(maps.Keys(want)) {
		switch g, ok := got[p]; {
		case !ok:
			lines = append(lines, fmt.Sprintf("missing %q (%s)", p, want[p]))
		case g != want[p]:
			lines = append(lines, fmt.Sprintf("%q is %s, want %s", p, g, want[p]))
		}
	}
	for _, p := range slices.Sorted(maps.Keys(got)) {
		if _, ok := want[p]; !ok {
			lines = append(lines, fmt.Sprintf("extra %q (%s)", p, got[p]))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	n := len(lines)
	if n > maxNamed {
		lines = append(lines[:maxNamed], "…")
	}
	return fmt.Errorf("%d paths differ:\n  %s", n, strings.Join(lines, "\n  "))
}
