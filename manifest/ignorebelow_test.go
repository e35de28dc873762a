package manifest

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestRulesBelowIgnoreTheSamePaths(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	one := func(words ...string) string { return words[random.IntN(len(words))] }
	some := func(words ...string) string {
		parts := make([]string, 1+random.IntN(3))
		for i := range parts {
			parts[i] = one(words...)
		}
		return strings.Join(parts, "/")
	}
	seen := map[bool]int{}
	for range 1500 {
		preset, patterns := one("plain", "wso2", "tomcat"), make([]string, 3)
		for i := range patterns {
			patterns[i] = one("", "", "!") + one("", "/") + some("a", "b", "*", "**", "[ab]", "{a,b/a}") + one("", "", "/")
		}
		whole, err := NewIgnore(preset, patterns)
		dir := Path(some("a", "b", "repository"))
		if err != nil {
			t.Fatal(err)
		} else if whole.Match(dir, true) {
			continue
		}
		part, err := NewIgnore(RulesBelow(preset, patterns, dir))
		if err != nil {
			t.Fatal(err)
		}
		for range 20 {
			file := Path(some("a", "b", "webapps", "database", "a~"))
			want := whole.Match(dir+"/"+file, false)
			if seen[want]++; part.Match(file, false) != want {
				t.Fatalf("%s %q in %s: %s is ignored: %t, but not so by %q", preset, patterns, dir, file, want, part.Patterns())
			}
		}
	}
	if seen[true] < 1000 || seen[false] < 1000 {
		t.Errorf("too few paths of one kind: %v", seen)
	}
}
