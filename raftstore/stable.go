package raftstore

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/await"
)

// saveRetryInterval is the pause after the term or the vote could not be saved.
const saveRetryInterval = 500 * time.Millisecond

// retryingStableStore saves Raft's term and vote. Raft would panic if the term cannot be saved, so this store
// blocks instead. Meanwhile Raft's main goroutine waits, too, and the watchdog fences the node, so
// that no other node hears of an unsaved term. The store retries while the disk is full or
// read-only. All other errors of the disk are final, and it reports them to failed.
type retryingStableStore struct {
	raft.StableStore
	logger  *slog.Logger
	closing <-chan struct{}
	fence   func()            // shuts the connections, for good
	halt    func(error) error // does not return if the error is damage, which must not be retried
	failed  chan<- error      // with room for one

	begun   atomic.Pointer[time.Time] // since when a write has been going on; nil: none is
	trouble atomic.Pointer[string]    // why the write that is going on has failed so far
}

// Set implements raft.StableStore.
func (s *retryingStableStore) Set(key, val []byte) error {
	return s.save(func() error { return s.StableStore.Set(key, val) })
}

// SetUint64 implements raft.StableStore.
func (s *retryingStableStore) SetUint64(key []byte, val uint64) error {
	// A start saves the term that it has just read: that must not wait for room.
	if now, err := s.GetUint64(key); err == nil && now == val {
		return nil
	}
	return s.save(func() error { return s.StableStore.SetUint64(key, val) })
}

func (s *retryingStableStore) save(do func() error) error {
	now := time.Now()
	s.begun.Store(&now)
	defer s.begun.Store(nil)
	for {
		err := s.halt(do())
		if err == nil {
			if s.trouble.Swap(nil) != nil {
				s.logger.Info("Raft's term and vote can be stored again")
			}
			return nil
		}
		var again <-chan time.Time // never, where a second attempt proves nothing
		if passing(err) {
			again = time.After(saveRetryInterval)
		}
		why := err.Error()
		if s.trouble.Swap(&why) == nil {
			s.logger.Error("Raft's term or vote cannot be stored; this node stays silent until it can", "err", err)
		}
		if again == nil {
			await.Offer(s.failed, fmt.Errorf("the log's disk has failed: Raft's term or vote cannot be stored: %w", err))
		}
		select {
		case <-again:
		case <-s.closing:
			// Neither the other nodes nor Raft may hear of the unsaved term,
			// because the next start will not know it. Raft's goroutine ends
			// here, as in halt.
			s.fence()
			runtime.Goexit()
		}
	}
}

// passing reports whether a failed write may succeed later. After other errors,
// such as EIO, the kernel may report success although it has written nothing.
func passing(err error) bool {
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) || errors.Is(err, unix.EROFS)
}

// stalled reports whether a write has failed, or takes longer than limit.
func (s *retryingStableStore) stalled(limit time.Duration) bool {
	begun := s.begun.Load()
	return s.trouble.Load() != nil || begun != nil && time.Since(*begun) > limit
}
