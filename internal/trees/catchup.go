package trees

import (
	"context"
	"sync"

	"github.com/gatesync/gatesync/internal/base/work"
)

// CatchingUp is the work of a tree on the board.
const CatchingUp = "bring up to date"

// longWork is how many paths are worth a job of their own. Fewer are done in a moment.
const longWork = 200

// catchUpJob is the job of a tree on the board. ctx and end are nil while there is none.
type catchUpJob struct {
	mu      sync.Mutex
	ctx     context.Context
	end     func()
	dropped bool // the tree has left the Set
}

// drop ends the job for good.
func (j *catchUpJob) drop() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.end != nil {
		j.end()
	}
	j.ctx, j.end, j.dropped = nil, nil, true
}

// catchUp says on the board how far a tree is that has many paths to compare, to propose or
// to write, as after a join.
func (t *Tree) catchUp(board *work.Board, left int) {
	t.job.mu.Lock()
	defer t.job.mu.Unlock()
	switch {
	case left == 0 && t.job.end != nil:
		t.job.end()
		t.job.ctx, t.job.end = nil, nil
	case left >= longWork && t.job.end == nil && !t.job.dropped:
		t.job.ctx, t.job.end = board.Begin(context.Background(), CatchingUp, t.Config.Name)
	}
	if t.job.ctx != nil {
		work.Left(t.job.ctx, work.Amount{Items: uint64(left)})
	}
}
