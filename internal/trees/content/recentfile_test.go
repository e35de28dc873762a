package content

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

func TestAPrefixListHasTheUnionOnce(t *testing.T) {
	first := prefixList(nil).with(map[digestPrefix]uint32{7: 0, 1 << 31: 0})
	both := first.with(map[digestPrefix]uint32{7: 0, 3: 0, 256: 0})

	for prefix, want := range map[digestPrefix]bool{3: true, 7: true, 256: true, 1 << 31: true, 0: false, 8: false, 1<<31 + 1: false} {
		if both.has(prefix) != want {
			t.Errorf("it has %d: %t", prefix, !want)
		}
	}
	if first.count() != 2 || both.count() != 4 {
		t.Errorf("they have %d and %d prefixes", first.count(), both.count())
	}
}

func TestOnlyAWholeRecentFileIsRead(t *testing.T) {
	written := recentFile{closed: time.Unix(1700000000, 5), complete: true, touched: prefixList("abcd"), earlier: prefixList("efghijkl")}
	stored := written.encode()

	if read, isWhole := decodeRecentFile(stored); !isWhole || !reflect.DeepEqual(read, written) {
		t.Errorf("it has read %+v", read)
	}
	for length := range len(stored) {
		if _, isWhole := decodeRecentFile(stored[:length]); isWhole {
			t.Errorf("%d of %d bytes count as whole", length, len(stored))
		}
	}
	for i := range stored {
		damaged := slices.Clone(stored)
		damaged[i] ^= 1
		if _, isWhole := decodeRecentFile(damaged); isWhole {
			t.Errorf("another bit in byte %d is not noticed", i)
		}
	}
}
