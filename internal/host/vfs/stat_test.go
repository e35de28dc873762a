package vfs

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// A time that gatesync cannot hold must stay on its side of today, and 0 means unknown.
func TestTimesOfStat(t *testing.T) {
	file := t.TempDir() + "/f"
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for sec, want := range map[int64]int64{
		0: 1, -1: -1e9, 1: 1e9, 1 << 33: 1 << 33 * 1e9,
		15_000_000_000: farthest * 1e9, // the year 2445, which ext4 can hold
	} {
		times := []unix.Timespec{{Sec: sec}, {Sec: sec}}
		if err := unix.UtimesNanoAt(unix.AT_FDCWD, file, times, 0); err != nil {
			t.Fatal(err)
		}
		var old unix.Stat_t
		if err := unix.Stat(file, &old); err != nil {
			t.Fatal(err)
		}
		if old.Mtim.Sec != sec {
			t.Logf("this file system cannot hold %d", sec)
			continue
		}
		st, _, err := statAt(unix.AT_FDCWD, file, 0)
		if err != nil || st.MTime != want || statOf(&old).MTime != want {
			t.Errorf("%d s: %d by statx and %d by stat, want %d (%v)", sec, st.MTime, statOf(&old).MTime, want, err)
		}
	}
}
