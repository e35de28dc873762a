package raftstore

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/raftstore/machine"
)

const (
	// seqRange is how many sequences one write to the disk reserves.
	seqRange = 4096
	// seqSpan bounds the distance between the sequences of open proposals. It is
	// well below the machine's Window, so that no outcome is forgotten before its
	// proposer has received it.
	seqSpan = machine.Window / 2
)

var seqKey = []byte("gatesync-next-sequence")

// sequence gives each proposal of this node a number. It never uses a number
// twice, not even after a crash, and bounds the open proposals.
type sequence struct {
	stable *disk

	mu       sync.Mutex
	next     uint64
	reserved uint64              // the first sequence that is not reserved on disk
	open     map[uint64]struct{} // sequences of proposals without an answer
	freed    await.Broadcast
}

// newSequence continues after the last sequence that an earlier run may have
// used, and not below floor.
func newSequence(stable *disk, floor uint64) (*sequence, error) {
	next, err := stable.GetUint64(seqKey)
	if err != nil && !errors.Is(err, errKeyNotFound) {
		return nil, fmt.Errorf("read the next sequence: %w", err)
	}
	next = max(next, floor, 1)
	return &sequence{stable: stable, next: next, reserved: next, open: make(map[uint64]struct{})}, nil
}

// skipTo continues after a number that the log has, because a restored disk has forgotten it.
func (q *sequence) skipTo(used uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.next = max(q.next, used+1)
}

// take returns the next sequence. It waits while too many proposals are open. The
// caller must release the sequence when the proposal has ended.
func (q *sequence) take(ctx context.Context) (seq uint64, err error) {
	if ended := await.Change(ctx, q.freed.Next, func() bool {
		seq, err = q.tryTake()
		return seq != 0 || err != nil
	}); ended != nil {
		return 0, fmt.Errorf("too many proposals of this node are waiting for an answer: %w", ended)
	}
	return seq, err
}

// tryTake returns 0 if too many proposals are open.
func (q *sequence) tryTake() (uint64, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for seq := range q.open {
		if q.next-seq >= seqSpan {
			return 0, nil
		}
	}
	if q.next >= q.reserved {
		if err := q.stable.SetUint64(seqKey, q.next+seqRange); err != nil {
			return 0, fmt.Errorf("reserve sequences: %w", err)
		}
		q.reserved = q.next + seqRange
	}
	seq := q.next
	q.next++
	q.open[seq] = struct{}{}
	return seq, nil
}

func (q *sequence) release(seq uint64) {
	q.mu.Lock()
	delete(q.open, seq)
	q.mu.Unlock()
	q.freed.Send()
}
