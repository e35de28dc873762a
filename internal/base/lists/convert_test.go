package lists

import (
	"slices"
	"strconv"
	"testing"
)

func TestConversionsKeepTheOrder(t *testing.T) {
	items := []int{4, 1, 2}
	even := func(n int) (string, bool) { return strconv.Itoa(n), n%2 == 0 }
	if got := Map(items, strconv.Itoa); !slices.Equal(got, []string{"4", "1", "2"}) {
		t.Errorf("Map returns %q", got)
	}
	if got := Collect(items, even); !slices.Equal(got, []string{"4", "2"}) {
		t.Errorf("Collect returns %q", got)
	}
	if Map([]int{}, strconv.Itoa) != nil || Collect([]int{1}, even) != nil {
		t.Error("an empty result is not nil")
	}
	if n := Count(items, func(n int) bool { return n > 1 }); n != 2 {
		t.Errorf("Count returns %d", n)
	}
	if got := AppendNew(items, 3, 1, 3, 0); !slices.Equal(got, []int{4, 1, 2, 3, 0}) {
		t.Errorf("AppendNew returns %v", got)
	}
}
