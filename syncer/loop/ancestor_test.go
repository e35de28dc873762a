package loop

import (
	"math"
	"testing"
)

func TestAncestorsKeepTheirStamps(t *testing.T) {
	m := NewAncestorMap()
	for _, volume := range []int64{0, UnknownVolume, math.MaxInt64} {
		for _, racy := range []bool{false, true} {
			want := Stamp{Ino: 1, Size: 2, MTime: -3, CTime: 4, Racy: racy, Volume: volume}
			m.Set("a", Ancestor{Stamp: want})
			if got, _ := m.Get("a"); got.Stamp != want {
				t.Errorf("got %+v, want %+v", got.Stamp, want)
			}
		}
	}
}
