package lists

import (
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
