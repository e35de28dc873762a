package lists

import (
	"maps"
	"slices"
	"testing"
	"time"
)

func TestFindAndFilterKeepTheOrder(t *testing.T) {
	items, even := []int{1, 4, 3, 2}, func(n int) bool { return n%2 == 0 }
	if got := Filter(items, even); !slices.Equal(got, []int{4, 2}) || items[0] != 1 {
		t.Errorf("Filter returns %v, and leaves %v", got, items)
	}
	if n, ok := Find(items, even); n != 4 || !ok {
		t.Errorf("Find returns %d, %t", n, ok)
	}
	if n, ok := Find(items[:1], even); n != 0 || ok {
		t.Errorf("without a match, Find returns %d, %t", n, ok)
	}
}

func TestLatestAndEarliest(t *testing.T) {
	times := []time.Time{time.Unix(2, 0), time.Unix(3, 0), time.Unix(1, 0)}
	if first, last := Earliest(times...), Latest(times...); first.Unix() != 1 || last.Unix() != 3 {
		t.Errorf("the times reach from %v to %v", first, last)
	}
}

func TestSumAndSet(t *testing.T) {
	items, length := []string{"abc", "d", "abc"}, func(s string) int { return len(s) }
	if got := Sum(items, length); got != 7 {
		t.Errorf("Sum returns %d", got)
	}
	if got := Set(items); !maps.Equal(got, map[string]bool{"abc": true, "d": true}) || Set(items[:0]) == nil {
		t.Errorf("Set returns %v, and %#v without items", got, Set(items[:0]))
	}
}
