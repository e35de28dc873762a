package linkstate

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

func TestMeterFindsOnlyTheRateOfAFullLink(t *testing.T) {
	for name, c := range map[string]struct {
		counts func(step int64) (written, delivered int64)
		rate   int64
	}{
		"full":            {func(i int64) (int64, int64) { return 1600*i + 5000, 1600 * i }, 8000},
		"busy and fast":   {func(i int64) (int64, int64) { return 9000*i + 2000, 9000 * i }, 0},
		"cut, and healed": {func(i int64) (int64, int64) { return 90_000, i / 19 * 5000 }, 0},
	} {
		var m meter
		var rate int64
		for i := range int64(20) {
			s := sample{at: time.Unix(0, i*int64(sampleInterval))}
			s.written, s.delivered = c.counts(i)
			_, rate = m.take(s)
		}
		if rate != c.rate {
			t.Errorf("%s: got %d bytes a second, want %d", name, rate, c.rate)
		}
	}
}

func TestDeadline(t *testing.T) {
	now := time.Now()
	since := now.Add(-time.Minute)
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		link  *Link
		extra time.Duration
	}{
		"local":                        {&Link{}, 0},
		"one pause":                    {&Link{trips: []time.Duration{ms, ms, 1900 * ms}}, 0},
		"far":                          {&Link{trips: []time.Duration{800 * ms}}, 3200 * ms},
		"other traffic on a fast link": {&Link{moved: now}, lossSlack},
		"full":                         {&Link{moved: now, in: Rate{8000, now}}, time.Minute + lossSlack},
	} {
		if got := c.link.Deadline(since, time.Second).Sub(since) - time.Second; got != c.extra {
			t.Errorf("%s: the timeout grows by %s, want %s", name, got, c.extra)
		}
	}
}

func TestBetterLeader(t *testing.T) {
	type reports = map[cluster.NodeID][]cluster.NodeID
	for name, c := range map[string]struct {
		slow reports
		want cluster.NodeID
	}{
		"the leader is far": {reports{"a": {"b", "c"}, "b": {"a"}, "c": {"a"}}, "b"},
		"a follower is far": {reports{"a": {"c"}, "b": {"c"}, "c": {"a", "b"}}, ""},
		"all are far":       {reports{"a": {"b", "c"}, "b": {"a", "c"}, "c": {"a", "b"}}, ""},
		"the third is down": {reports{"a": {"b"}, "b": {"a"}}, ""},
		"older versions":    {reports{"a": {"b", "c"}, "b": nil, "c": nil}, ""},
	} {
		if got := BetterLeader("a", 3, c.slow); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
