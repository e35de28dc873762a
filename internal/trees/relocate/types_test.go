package relocate

import (
	"testing"
	"time"
)

func TestReturnWaitsForFilesFromBackup(t *testing.T) {
	left := time.Unix(1_700_000_000, 0)
	for name, test := range map[string]struct {
		written               time.Duration // after the tree left
		inHistory, held, want bool
	}{
		"an earlier revision with a new time": {written: time.Hour, inHistory: true, want: true},
		"an earlier revision at a held path":  {written: -time.Hour, inHistory: true, held: true, want: true},
		"old content that no revision has":    {written: -time.Hour, want: true},
		"an edit that was held":               {written: -time.Hour, held: true},
		"an edit after the failover":          {written: time.Hour},
	} {
		if got := PlaceLeft(left, true).MayBeFromBackup(left.Add(test.written).UnixNano(), test.inHistory, test.held); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
