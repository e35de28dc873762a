package main

import (
	"testing"
	"testing/fstest"
	"time"
)

func TestScheduledTimeIsThatOfAllThreads(t *testing.T) {
	got, err := scheduled(fstest.MapFS{"task/7/schedstat": {Data: []byte("1500 9 3\n")}, "task/8/schedstat": {Data: []byte("25 9 3\n")}})
	if got != 1525 || err != nil {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := scheduled(fstest.MapFS{}); err == nil {
		t.Error("a process that has ended counts as idle")
	}
}

func TestUsageIsPerNodeAndSecond(t *testing.T) {
	const s = time.Second
	before := usage{time.Unix(0, 0), []time.Duration{s, 9 * s, 0}, 100}
	typical, busiest := usage{time.Unix(10, 0), []time.Duration{6 * s, 10 * s, 2 * s}, 700}.perSecondSince(before)
	if typical != (sample{Processor: 0.2, Sent: 20}) || busiest != (sample{Processor: 0.5}) {
		t.Errorf("median %+v, the busiest %+v", typical, busiest)
	}
}
