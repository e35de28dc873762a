package report

import (
	"slices"
	"testing"
	"time"
)

func TestLastHourKeepsOneHour(t *testing.T) {
	var h LastHour
	start := time.Unix(1_000_000, 0)
	for s := range 2 * 3600 {
		lag := time.Duration(0)
		if s%30 == 7 {
			lag = 3 * time.Second
		}
		h.add(hourTotals{at: start.Add(time.Duration(s) * time.Second), sent: uint64(10 * s), received: uint64(s), revision: 5}, lag)
	}
	got := h.Status()
	if len(got.Steps) != 121 { // an hour and the step under way
		t.Fatalf("%d steps", len(got.Steps))
	}
	for _, s := range got.Steps[:120] {
		if s.SentBytes != 300 || s.ReceivedBytes != 30 || s.Revisions != 0 || s.LagSeconds != 3 {
			t.Fatalf("%+v", s)
		}
	}
}

// The last hour has each revision of that hour once, whether it was committed before the start
// of the daemon, while the log was read, or later.
func TestLastHourCountsEachRevisionOfTheHour(t *testing.T) {
	var h LastHour
	start := time.Unix(1_000_000, 0)
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	h.add(hourTotals{at: at(0)}, 0)
	h.add(hourTotals{at: at(1), revision: 700}, 0)
	h.beginCounting(701, []time.Time{at(-4000), at(-100), at(-95), at(-1), at(1)})
	h.add(hourTotals{at: at(2), revision: 703}, 0)
	h.add(hourTotals{at: at(30), revision: 0}, 0) // the node rebuilds its log
	h.add(hourTotals{at: at(31), revision: 704}, 0)
	var got []uint64
	for _, s := range h.Status().Steps {
		got = append(got, s.Revisions)
	}
	if want := []uint64{2, 0, 0, 1, 3, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLastHourCountsTheFirstRevisionsOfACluster(t *testing.T) {
	var h LastHour
	start := time.Unix(1_000_000, 0)
	h.add(hourTotals{at: start}, 0)
	h.beginCounting(0, nil)
	h.add(hourTotals{at: start.Add(time.Second), revision: 5}, 0)
	if s := h.Status().Steps[0]; s.Revisions != 5 {
		t.Errorf("%d revisions", s.Revisions)
	}
}
