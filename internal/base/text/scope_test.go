package text

import "testing"

func TestHeldScopeDoesNotCountAWholeTreeAsAPath(t *testing.T) {
	for _, c := range []struct {
		count      uint64
		wholeTrees []string
		want       string
	}{
		{0, nil, "0 paths"},
		{1, nil, "1 path"},
		{1, []string{"web"}, "the whole directory of tree web"},
		{3, []string{"web"}, "the whole directory of tree web and 2 paths"},
		{2, []string{"web", "certs"}, "the whole directory of tree web and the whole directory of tree certs"},
	} {
		if got := HeldScope(c.count, c.wholeTrees); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
