package manifest

import (
	"path"
	"slices"
	"strings"
)

// RulesBelow returns the rules with which a directory of a tree, taken as a tree of its own, ignores the same paths.
// The directory itself must not be ignored.
func RulesBelow(preset string, patterns []string, dir Path) (string, []string) {
	base := presets()[preset]
	if base.unpacks || slices.ContainsFunc(base.ignores, path.IsAbs) { // these rules hold only at the top
		preset = "plain"
	}
	var below []string
	for _, pattern := range slices.Concat(base.ignores, patterns) {
		glob := strings.TrimSuffix(strings.TrimPrefix(trimBlanks(pattern), "!"), "/")
		if !strings.Contains(glob, "/") {
			below = append(below, pattern)
			continue
		}
		exception, dirOnly, _ := strings.Cut(pattern, glob)
		for _, rest := range globsBelow(strings.TrimPrefix(glob, "/"), string(dir)) {
			below = append(below, exception+"/"+rest+dirOnly)
		}
	}
	return preset, below
}

// globsBelow returns what can be left of a pattern after it has matched a directory.
func globsBelow(glob, dir string) (rests []string) {
	if dir == "" {
		return []string{glob}
	}
	before, braced, _ := strings.Cut(glob, "{")
	if choices, after, closed := splitBraces(braced); closed && !strings.HasSuffix(before, `\`) {
		for _, choice := range choices { // a choice may have slashes
			rests = append(rests, globsBelow(before+choice+after, dir)...)
		}
		return rests
	}
	first, rest, _ := strings.Cut(glob, "/")
	name, deeper, _ := strings.Cut(dir, "/")
	if len(first) > 1 && strings.Trim(first, "*") == "" {
		return append(globsBelow(glob, deeper), globsBelow(rest, dir)...)
	}
	if expr, err := compileGlob(first); err == nil && rest != "" && expr.MatchString(bytesAsRunes(name)) {
		return globsBelow(rest, deeper)
	}
	return nil
}
