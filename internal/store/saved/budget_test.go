package saved

import (
	"errors"
	"os"
	"strconv"
	"testing"
	"time"
)

func TestOldestBatchesOfAllStoresExpireButNoFileOfTheRelease(t *testing.T) {
	top, now := t.TempDir()+"/gatesync/targets/", time.Now()
	a, b := Store(top+"a/below/1"), Store(top+"b")
	for i, age := range []time.Duration{MaxAge + time.Hour, MaxAge - time.Hour, time.Hour, 0} {
		batch, err := []Store{a, b}[i%2].Begin(Batch{Run: RunAt(now.Add(-age)), Cost: 100, Edited: i == 1}, Origin{})
		if err = errors.Join(err, os.WriteFile(batch.Files()+"/"+strconv.Itoa(i), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(a.dir()+"/id.json", []byte(`{"path":"eA==","time":"2020-01-01T00:00:00Z"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		limit int64
		want  string
	}{{1000, "x213"}, {300, "x213"}, {299, "x13"}, {100, "x13"}, {0, "x3"}} {
		budget := a.Budget()
		budget.total = 5000 // so that no batch counts as small
		budget.Trim(step.limit, RunAt(now), now)
		inA, errA := a.List()
		inB, errB := b.List()
		var got []byte
		for _, f := range append(inA, inB...) {
			got = append(got, f.Path...)
		}
		if err := errors.Join(errA, errB); err != nil || string(got) != step.want {
			t.Errorf("%+v leaves %q: %v", step, got, err)
		}
	}
}

func TestExpiredEditGoesBeforeNewerBatches(t *testing.T) {
	s, now := Store(t.TempDir()), time.Now()
	for _, age := range []time.Duration{MaxAge + time.Hour, time.Hour} {
		if _, err := s.Begin(Batch{Run: RunAt(now.Add(-age)), Cost: 100, Edited: age > MaxAge}, Origin{}); err != nil {
			t.Fatal(err)
		}
	}
	s.Budget().Trim(100, RunAt(now), now)
	if left := s.batches(); len(left) != 1 || left[0].Edited {
		t.Errorf("left: %+v", left)
	}
}

func TestEditGivesWayLast(t *testing.T) {
	now := time.Now()
	arrive := func(size int64) func(Budget) { return func(b Budget) { b.MakeRoom(size, "", now) } }
	quota := func(b Budget) { b.YieldToQuota("", now) }
	for name, c := range map[string]struct {
		steps []func(Budget)
		want  int // batches, of which the edit is the first
	}{
		"a small release":             {[]func(Budget){arrive(100)}, 2},
		"a large release":             {[]func(Budget){arrive(9700)}, 1},
		"a release that needs all":    {[]func(Budget){arrive(9950)}, 0},
		"a release that does not fit": {[]func(Budget){arrive(20000)}, 2},
		"a quota":                     {[]func(Budget){quota}, 1},
		"a quota again":               {[]func(Budget){quota, quota}, 0},
	} {
		s := Store(t.TempDir())
		for _, age := range []time.Duration{2 * time.Hour, time.Hour} {
			if _, err := s.Begin(Batch{Run: RunAt(now.Add(-age)), Cost: 100, Edited: age > time.Hour}, Origin{}); err != nil {
				t.Fatal(err)
			}
		}
		for _, step := range c.steps {
			b := s.Budget()
			b.total = 9999
			b.Free = b.total - b.Stored
			step(b)
		}
		if left := s.batches(); len(left) != c.want || c.want > 0 && !left[0].Edited {
			t.Errorf("%s leaves %+v", name, left)
		}
	}
}

func TestSmallEditOutlastsAFullDiskAndLargerEdits(t *testing.T) {
	s, now := Store(t.TempDir()), time.Now()
	for age, cost := range map[time.Duration]int64{2 * time.Hour: 100, time.Hour: 2 * maxReserve} {
		if _, err := s.Begin(Batch{Run: RunAt(now.Add(-age)), Cost: cost, Edited: true}, Origin{}); err != nil {
			t.Fatal(err)
		}
	}
	s.Budget().Trim(0, "", now)
	if left := s.batches(); len(left) != 1 || left[0].Cost != 100 {
		t.Errorf("left: %+v", left)
	}
}
