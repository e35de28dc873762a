package work

import (
	"context"
	"slices"
	"sync"
	"time"
)

// minReportedDuration is how long a job must run before it is reported.
const minReportedDuration = 2 * time.Second

// Board lists the long-running jobs of one daemon. The zero value is ready for use. A nil Board
// records nothing.
type Board struct {
	mu   sync.Mutex
	jobs []*Job // in the order in which they began
}

// Job is one piece of work.
type Job struct {
	board      *Board
	what, tree string
	meter      Meter
}

type key struct{}

// Begin adds a job to the board until end is called. Work with the context counts for it.
func (b *Board) Begin(ctx context.Context, what, tree string) (working context.Context, end func()) {
	if b == nil {
		return ctx, func() {}
	}
	j := &Job{board: b, what: what, tree: tree}
	j.meter.Begin(time.Now())
	b.mu.Lock()
	b.jobs = append(b.jobs, j)
	b.mu.Unlock()
	return context.WithValue(ctx, key{}, j), func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.jobs = slices.DeleteFunc(b.jobs, func(other *Job) bool { return other == j })
	}
}

// Plan adds to what the job of a context has to do.
func Plan(ctx context.Context, a Amount) { count(ctx, Amount{}, a) }

// Did adds to what the job of a context has done.
func Did(ctx context.Context, a Amount) { count(ctx, a, Amount{}) }

// Left says how much the job of a context has left to do. The rest is done.
func Left(ctx context.Context, left Amount) {
	if j, ok := ctx.Value(key{}).(*Job); ok {
		j.board.mu.Lock()
		defer j.board.mu.Unlock()
		total := Amount{max(j.meter.Total.Items, j.meter.Done.Items+left.Items), max(j.meter.Total.Bytes, j.meter.Done.Bytes+left.Bytes)}
		j.meter.Set(time.Now(), Amount{total.Items - left.Items, total.Bytes - left.Bytes}, total)
	}
}

func count(ctx context.Context, done, planned Amount) {
	if j, ok := ctx.Value(key{}).(*Job); ok {
		j.board.mu.Lock()
		defer j.board.mu.Unlock()
		j.meter.Set(time.Now(), j.meter.Done.plus(done), j.meter.Total.plus(planned))
	}
}

// Of returns how far the job of a context is. Without a job, it returns the zero value.
func Of(ctx context.Context) Status {
	j, ok := ctx.Value(key{}).(*Job)
	if !ok {
		return Status{}
	}
	j.board.mu.Lock()
	defer j.board.mu.Unlock()
	return j.status(time.Now())
}

// Status lists the jobs that take longer than a moment.
func (b *Board) Status(now time.Time) (list []Status) {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, j := range b.jobs {
		if now.Sub(j.meter.begun) >= minReportedDuration {
			list = append(list, j.status(now))
		}
	}
	return list
}

func (j *Job) status(now time.Time) Status {
	s := j.meter.Status(now)
	s.What, s.Tree = j.what, j.tree
	return s
}
