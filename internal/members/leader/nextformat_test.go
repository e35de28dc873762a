package leader

import (
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

func TestNextFormat(t *testing.T) {
	member := func(id string, format uint32) cluster.Member {
		return cluster.Member{ID: cluster.NodeID(id), Format: format}
	}
	for _, c := range []struct {
		name           string
		active, newest uint32
		members        []cluster.Member
		to             uint32
		waits          string
	}{
		{"nobody", 1, 2, nil, 1, ""},
		{"all of the same age", 1, 1, []cluster.Member{member("a", 1), member("b", 0)}, 1, ""},
		{"one is old", 1, 2, []cluster.Member{member("a", 2), member("b", 1)}, 1, "b"},
		{"one has never said anything", 1, 2, []cluster.Member{member("a", 2), member("b", 0)}, 1, "b"},
		{"all are new", 1, 2, []cluster.Member{member("a", 2), member("b", 2)}, 2, ""},
		{"raised already", 2, 2, []cluster.Member{member("a", 2), member("b", 2)}, 2, ""},
		{"an old leader", 1, 1, []cluster.Member{member("a", 1), member("b", 2)}, 1, ""},
		{"as far as all can go", 1, 4, []cluster.Member{member("a", 4), member("b", 3)}, 3, "b"},
		{"never back", 3, 4, []cluster.Member{member("a", 4), member("b", 2)}, 3, "b"},
	} {
		to, waits := NextFormat(c.active, c.newest, c.members)
		ids := ""
		for _, m := range waits {
			ids += string(m.ID)
		}
		if to != c.to || ids != c.waits {
			t.Errorf("%s: to %d, waits for %q; want %d, %q", c.name, to, ids, c.to, c.waits)
		}
	}
}
