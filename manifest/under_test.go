package manifest

import "testing"

func TestUnderAnyAgreesWithUnder(t *testing.T) {
	paths := []Path{"", "a", "a/b", "a/b/c", "ab", "a-b/c"}
	for _, p := range paths {
		for _, dir := range paths {
			if got := UnderAny(p, map[Path]bool{dir: true, "other": true}); got != p.Under(dir) {
				t.Errorf("%q under %q: %v", p, dir, got)
			}
		}
	}
}
