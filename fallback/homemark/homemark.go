package homemark

import "strings"

const mark = "/."

// Add marks an address of the form ssh://HOST/~/PATH, unless it has the mark.
func Add(address string) string { return strings.TrimSuffix(address, mark) + mark }

// Cut removes the mark, and reports whether the address had it.
func Cut(address string) (plain string, marked bool) {
	_, path, _ := strings.Cut(strings.TrimPrefix(address, "ssh://"), "/")
	if !strings.HasPrefix(path, "~/") || path == "~"+mark {
		return address, false
	}
	return strings.CutSuffix(address, mark)
}
