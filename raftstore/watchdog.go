package raftstore

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/host/space"
)

// logs is the log store that the watchdog wraps.
type logs = raft.LogStore

// watchedLogs notes when a write to the log has begun. Raft does not check it: a
// leader whose disk hangs continues to send heartbeats, and would stay leader for
// ever.
type watchedLogs struct {
	overQuota func() // may be nil
	logs
	since atomic.Pointer[time.Time] // when the write began (never the wall clock alone: it may be stepped); nil: none is going on
}

// StoreLog implements raft.LogStore.
func (w *watchedLogs) StoreLog(l *raft.Log) error { return w.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. Raft writes from one goroutine at a time.
func (w *watchedLogs) StoreLogs(l []*raft.Log) error {
	w.since.Store(new(time.Now()))
	defer w.since.Store(nil)
	err := w.logs.StoreLogs(l)
	if errors.Is(err, unix.EDQUOT) && w.overQuota != nil {
		w.overQuota()
	}
	return err
}

// stalled reports whether the present write takes longer than limit.
func (w *watchedLogs) stalled(limit time.Duration) bool {
	since := w.since.Load()
	return since != nil && time.Since(*since) > limit
}

// watchdog checks the disk until the store closes. While a write hangs, this node
// closes its connections, so that the others elect a leader that can write. A
// leader whose disk is full hands leadership over.
func (s *Store) watchdog(ctx context.Context) {
	var yielded time.Time
	for s.pause(ctx, min(s.cfg.Tuning.Stall/4, time.Second)) {
		s.lookAtDisk()
		if err := s.room(); err != nil && time.Since(yielded) > yieldInterval && s.leadsOthers() {
			yielded = time.Now()
			s.logger.Warn("this node leads and has no room for the log; handing over", "err", err)
			s.handOver()
		}
	}
}

// pause waits for the next round of a loop. It returns false if the store closes first.
func (s *Store) pause(ctx context.Context, interval time.Duration) bool {
	pulse.Idle(ctx)
	defer pulse.Busy(ctx, pulse.Short)
	return await.For(ctx, periodic.UntilNext(interval)) == nil
}

// yieldInterval bounds how often leadership moves if no disk has room.
const yieldInterval = 10 * time.Second

func (s *Store) lookAtDisk() {
	stalled := s.logs.stalled(s.cfg.Tuning.Stall) || s.stable.stalled(s.cfg.Tuning.Stall)
	if was := s.stream.fenced()&diskHangs != 0; was != stalled { // this goroutine alone changes it
		if stalled {
			s.stream.fence(diskHangs)
			s.logger.Error("the disk of the log hangs or fails; this node stays silent until it answers, so that another can lead", "dir", s.cfg.Dir)
		} else {
			s.stream.lift(diskHangs)
			s.logger.Info("the disk of the log answers again", "dir", s.cfg.Dir)
		}
		s.leaders.Send()
		s.watchers.notify()
	}
	if stalled || s.cfg.Reserve < 0 {
		return // statfs might hang as well
	}
	if room, err := s.cfg.space(s.cfg.Dir); err == nil {
		s.quota.Store(room.Quota)
		s.free.Store(room.Free)
		s.diskFree.Store(room.Free + room.OverQuota)
	}
}

// Space returns the free bytes within the quota on the disk of the log, and that quota, as last measured.
func (s *Store) Space() (free, quota int64) { return s.free.Load(), s.quota.Load() }

// reserve returns the bytes that stay free. Under a quota it is an eighth of the reserve for content, as it is on a disk.
func (s *Store) reserve() int64 { return space.Reserve(s.cfg.Reserve, s.quota.Load()/8) }

// Free returns the free bytes on the disk of the log, as last measured. It ignores quotas.
func (s *Store) Free() int64 { return s.diskFree.Load() }

// Silent reports whether this node has closed its Raft connections: its disk
// hangs or fails, its log is damaged, or Silence was called.
func (s *Store) Silent() bool { return s.stream.fenced() != 0 }

// Trouble returns why this node cannot write its log, and "" if it can.
func (s *Store) Trouble() string {
	if why := s.stable.trouble.Load(); why != nil {
		return "Raft's term or vote cannot be stored in " + s.cfg.Dir + ": " + *why + "; this node stays silent until it can"
	}
	if s.stream.fenced()&diskHangs != 0 {
		return "the disk of " + s.cfg.Dir + " hangs: a write has been stuck for " + s.cfg.Tuning.Stall.String() +
			"; this node stays silent until it answers, so that another can lead"
	}
	if err := s.room(); err != nil {
		return err.Error()
	}
	return ""
}

// Failed waits until the disk of the log has failed permanently, and returns the
// failure. It returns nil if ctx ends first. The node must then stop, because it
// can neither vote nor lead.
func (s *Store) Failed(ctx context.Context) error {
	pulse.Idle(ctx)
	select {
	case err := <-s.failed:
		return err
	case <-ctx.Done():
		return nil
	}
}

// room returns a *RoomError while the disk is too full for the log to grow.
func (s *Store) room() error {
	if free := s.free.Load(); s.cfg.Reserve >= 0 && free < s.reserve() {
		return &RoomError{Free: free, Reserve: s.reserve()}
	}
	return nil
}
