package rules

import (
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// Overruled is an ignore pattern of the cluster that has no effect on a node.
type Overruled struct {
	Pattern string
	// Own is the node's own pattern that wins. It is "" if Rule wins on every node with that preset.
	Own string
	// Rule describes the pattern that ignores the path of an exception, for people.
	Rule string
	// Parent is the ignored directory that contains the path of an exception, or "".
	Parent manifest.Path
}

// OverruledOn returns the cluster's patterns that cannot work on a node with some own rules.
// It judges each by a typical path, so it leaves out a pattern that loses only some of its paths.
func OverruledOn(cluster, own Set) (all []Overruled) {
	merged := Merge(cluster, own)
	for _, pattern := range Merge(cluster, nil)[Ignore] {
		p, isDir, found := typicalPath(pattern)
		if !found {
			continue
		}

		isException := strings.HasPrefix(pattern, "!")
		compile := func(patterns []string) *manifest.Ignore {
			ignore, _ := manifest.NewIgnore(merged.Value(Preset), patterns) // Merge and the settings have left out what is invalid
			return ignore
		}
		works := func(patterns []string) bool { return compile(patterns).Match(p, isDir) != isException }
		if works(merged[Ignore]) {
			continue
		}

		// The first of the node's own patterns with which it stops working.
		o := Overruled{Pattern: pattern}
		patterns := lists.Without(merged[Ignore], own[Ignore])
		if works(cluster[Ignore]) {
			o.Own, _ = lists.Find(own[Ignore], func(next string) bool {
				patterns = append(patterns, next)
				return next != pattern && !works(slices.Concat([]string{pattern}, patterns))
			})
		}
		if rule, matched := compile(merged[Ignore]).Rule(p, isDir); isException {
			o.Rule = rule
			if matched != p {
				o.Parent = matched
			}
		}

		// An exception of the cluster is meant to take paths from an earlier pattern.
		if o.Own != "" || isException {
			all = append(all, o)
		}
	}
	return all
}

var (
	characterClass = regexp.MustCompile(`\[(.)[^\]]*\]`)
	wildcards      = strings.NewReplacer("**/", "", `\*`, "*", `\?`, "?", `\`, "", "*", "x", "?", "x")
)

// typicalPath returns a path that a pattern matches, and reports whether it has found one.
func typicalPath(pattern string) (p manifest.Path, isDir, found bool) {
	glob := strings.TrimPrefix(pattern, "!")
	name, isDir := strings.CutSuffix(strings.TrimPrefix(glob, "/"), "/")
	p = manifest.Path(wildcards.Replace(characterClass.ReplaceAllString(name, "$1")))

	alone, err := manifest.NewIgnore("", []string{glob})
	return p, isDir, err == nil && p != "" && alone.Match(p, isDir)
}
