package work_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/internal/base/work"
)

func TestJobsOfABoard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b work.Board
		ctx, end := b.Begin(t.Context(), "verify", "server")
		work.Plan(ctx, work.Amount{Items: 100, Bytes: 1000})
		if got := b.Status(time.Now()); len(got) != 0 {
			t.Errorf("work of a moment is told: %+v", got)
		}
		for range 30 {
			time.Sleep(time.Second)
			work.Did(ctx, work.Amount{Items: 1, Bytes: 20})
		}
		for range 10 { // small files follow: the last seconds decide
			time.Sleep(time.Second)
			work.Did(ctx, work.Amount{Items: 5, Bytes: 10})
		}
		got := b.Status(time.Now())
		if len(got) != 1 || got[0] != work.Of(ctx) {
			t.Fatalf("%+v", got)
		}
		s := got[0]
		if s.Done != (work.Amount{Items: 80, Bytes: 700}) || s.BytesPerSecond < 10 || s.BytesPerSecond > 15.1 || s.SecondsLeft < 3 || s.SecondsLeft > 6 {
			t.Errorf("%+v", s)
		}
		end()
		if got := b.Status(time.Now()); len(got) != 0 {
			t.Errorf("it has ended: %+v", got)
		}
		work.Did(t.Context(), work.Amount{Items: 1}) // nobody waits
	})
}

func TestWorkThatKnowsItsRest(t *testing.T) {
	var b work.Board
	ctx, end := b.Begin(t.Context(), "fetch content", "")
	defer end()
	for _, left := range []uint64{10, 4, 9} { // more came meanwhile
		work.Left(ctx, work.Amount{Items: left, Bytes: 10 * left})
	}
	work.Did(ctx, work.Amount{Items: 1, Bytes: 10})
	if s := work.Of(ctx); s.Total != (work.Amount{Items: 15, Bytes: 150}) || s.Done != (work.Amount{Items: 7, Bytes: 70}) {
		t.Errorf("%+v", s)
	}
}

func TestTimeLeft(t *testing.T) {
	start := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		done, total work.Amount
		left        time.Duration
		known       bool
	}{
		"large files":         {work.Amount{Items: 1, Bytes: 1 << 40}, work.Amount{Items: 2, Bytes: 10 << 40}, 9 * time.Second, true},
		"small files":         {work.Amount{Items: 1000, Bytes: 2000}, work.Amount{Items: 5000, Bytes: 10000}, 4 * time.Second, true},
		"only items":          {work.Amount{Items: 2}, work.Amount{Items: 10}, 4 * time.Second, true},
		"no total":            {work.Amount{Items: 2, Bytes: 5}, work.Amount{}, 0, false},
		"nothing done so far": {work.Amount{}, work.Amount{Items: 10}, 0, false},
		"more than was meant": {work.Amount{Bytes: 20}, work.Amount{Bytes: 10}, 0, true},
	} {
		var m work.Meter
		m.Begin(start)
		now := start.Add(time.Second)
		m.Set(now, c.done, c.total)
		if left, known := m.Left(now); left.Round(time.Millisecond) != c.left || known != c.known {
			t.Errorf("%s: %v %t, want %v %t", name, left, known, c.left, c.known)
		}
	}
}
