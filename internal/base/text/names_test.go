package text

import (
	"strings"
	"testing"
)

func TestFreeName(t *testing.T) {
	long := strings.Repeat("x", 63)
	for _, c := range []struct {
		wanted, want string
		taken        []string
	}{
		{"gw", "gw", []string{"gw1"}},
		{"gw", "gw-2", []string{"gw"}},
		{"gw", "gw-4", []string{"gw", "gw-2", "gw-3"}},
		{long, long[:58] + "-2", []string{long}},
	} {
		if got := FreeName(c.wanted, c.taken); got != c.want {
			t.Errorf("%s beside %v: %s, want %s", c.wanted, c.taken, got, c.want)
		}
	}
}
