package virtual

import (
	"path/filepath"
	"slices"
	"testing"
)

// knownFailure is a fault of gatesync that is not fixed yet. A seed may break its rules if all of its facts hold.
type knownFailure struct {
	script string // in testdata/known; it must break the first rule
	rules  []rule
	facts  []fact
}

// knownFailures is the one list of them. Move the script to testdata when its fault is fixed.
func knownFailures() []knownFailure {
	return []knownFailure{
		{"innocent-change-taken-back", []rule{ruleInnocent}, []fact{authorFirst, harmWritten}},
		{"typo-takes-back-an-earlier-change", []rule{ruleInnocent}, []fact{authorFirst, typoWritten}},
	}
}

func (k knownFailure) covers(v violation) bool {
	return slices.Contains(k.rules, v.rule) && !slices.ContainsFunc(k.facts, func(f fact) bool { return !slices.Contains(v.facts, f) })
}

// knownAs returns the script of the first entry that covers a violation, or "".
func knownAs(v violation) string {
	for _, k := range knownFailures() {
		if k.covers(v) {
			return k.script
		}
	}
	return ""
}

// knownAttempts is how often a script must pass to count as fixed, because runs do not repeat exactly.
const knownAttempts = 5

func TestKnownFailures(t *testing.T) {
	t.Parallel()
	if paths, err := filepath.Glob("testdata/known/*"); err != nil || len(paths) != len(knownFailures()) {
		t.Errorf("the list has %d entries, and testdata/known has %q (%v)", len(knownFailures()), paths, err)
	}
	for _, k := range knownFailures() {
		t.Run(k.script, func(t *testing.T) {
			t.Parallel()
			for range knownAttempts {
				found := runFile(t, "testdata/known/"+k.script+".txt").violations
				if i := slices.IndexFunc(found, func(v violation) bool { return knownAs(v) == "" }); i >= 0 {
					t.Fatal(found[i])
				}
				if slices.ContainsFunc(found, func(v violation) bool { return v.rule == k.rules[0] && k.covers(v) }) {
					return
				}
			}
			t.Error("this failure is fixed: remove its entry, and move its script to testdata")
		})
	}
}
