package raftstore

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/store/sealed"
)

// ErrDamaged means that this node may have lost votes or entries that it has acknowledged. See
// DamagedError.
var ErrDamaged = errors.New("this node's part of the log is damaged")

// DamagedError names the damaged file. The node must not continue as the same
// member: it may have forgotten a vote or an acknowledged entry, and a majority
// that counts on it could lose committed entries.
type DamagedError struct {
	File string
	Err  error
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("%s is damaged (%v): this node may have forgotten what it promised to the others and must not go on as the member that it was. "+
		"Its trees and its content are untouched. Check the disk; "+cluster.ReplaceSelf,
		e.File, e.Err)
}

func (e *DamagedError) Unwrap() error { return e.Err }

// Is makes it an ErrDamaged.
func (e *DamagedError) Is(target error) bool { return target == ErrDamaged }

// promised turns the error about a damaged file into a *DamagedError.
func promised(err error) error {
	if d, ok := errors.AsType[*sealed.DamagedError](err); ok {
		return &DamagedError{File: d.File, Err: d.Err}
	}
	return err
}

// snapshotKey is the key of the index of the newest snapshot that was ever made.
// The log must not end before it.
var snapshotKey = []byte("gatesync-snapshot")

// whole checks that the snapshot and the log together hold everything that this
// node has acknowledged, because Raft does not check it. The machine has the snapshot restored, unless that is nil.
func (s *Store) whole(kept *snapshots, restored *raft.SnapshotMeta) error {
	newest, damaged, err := kept.inspect(restored, s.cfg.ShortLived)
	if err != nil {
		return fmt.Errorf("read the snapshots: %w", err)
	}
	last, err := s.disk.GetUint64(snapshotKey)
	if err != nil && !errors.Is(err, errKeyNotFound) {
		return err
	}
	first, end := s.disk.ends()
	var gap error
	switch {
	case first > newest+1:
		gap = fmt.Errorf("the log begins with entry %d, and the newest usable snapshot ends with %d", first, newest)
	case max(newest, end) < last:
		gap = fmt.Errorf("a snapshot reached up to entry %d, and snapshot and log now end with %d", last, max(newest, end))
	case len(damaged) > 0:
		s.logger.Warn("an older snapshot and the log replace the damaged snapshot", "snapshot", newest, "log_from", first, "log_to", end)
		s.damagedSnapshots = lists.Map(damaged, kept.placeAside)
	}
	if gap == nil && end > 0 && end < newest {
		// A crash came between the installation of a snapshot and the removal of the entries before
		// it. The next entries from Raft would leave a gap.
		return s.disk.DeleteRange(first, end)
	}
	if gap == nil {
		return nil
	}
	file := filepath.Join(s.cfg.Dir, snapshotDir)
	if len(damaged) > 0 {
		file = strings.Join(damaged, ", ")
	}
	return &DamagedError{File: file, Err: gap}
}

// DamagedSnapshots returns the paths to which Open has moved damaged snapshots. An older snapshot and the log replace them.
func (s *Store) DamagedSnapshots() []string { return slices.Clone(s.damagedSnapshots) }

// guardedLogs is the log as Raft sees it. Raft ends the process if it cannot read
// an entry. So guardedLogs reports damage to the caller of Guard instead, and
// blocks Raft's goroutine until the store closes.
type guardedLogs struct {
	logs
	store *Store
	keep  func() uint64 // entries after this index are kept, whatever Raft asks for
}

// IsMonotonic implements raft.MonotonicLogStore: the log has no gaps. So Raft
// itself removes the entries before a snapshot that it installs, and its cache of
// entries forgets them, too.
func (g *guardedLogs) IsMonotonic() bool { return true }

// GetLog implements raft.LogStore.
func (g *guardedLogs) GetLog(index uint64, entry *raft.Log) error {
	return g.store.halt(g.logs.GetLog(index, entry))
}

// StoreLog implements raft.LogStore.
func (g *guardedLogs) StoreLog(entry *raft.Log) error { return g.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (g *guardedLogs) StoreLogs(entries []*raft.Log) error {
	return g.store.halt(g.logs.StoreLogs(entries))
}

// DeleteRange implements raft.LogStore. It keeps the entries that are needed if
// the newest snapshot is damaged and an older one must replace it.
func (g *guardedLogs) DeleteRange(from, to uint64) error {
	first, err := g.FirstIndex()
	if err != nil {
		return err
	}
	last, err := g.LastIndex()
	if err != nil {
		return err
	}
	if from <= first && to < last {
		to = min(to, g.keep())
	}
	if from > to {
		return nil
	}
	return g.store.halt(g.logs.DeleteRange(from, to))
}

// report closes this node's connections and makes Guard return, if err is damage.
func (s *Store) report(err error) {
	if !errors.Is(err, sealed.ErrDamaged) {
		return
	}
	err = promised(err)
	if s.damage.CompareAndSwap(nil, &err) {
		s.logger.Error("the log is damaged; this node stops", "err", err)
		s.stream.fence(logDamaged)
		close(s.damaged)
	}
}

// halt returns err unless it is damage. In that case the calling goroutine,
// which belongs to Raft, waits for Close and ends, because everything that it did
// next would build on the damage.
func (s *Store) halt(err error) error {
	if errors.Is(err, sealed.ErrDamaged) && s.started.Load() {
		s.report(err)
		<-s.life.Done()
		runtime.Goexit()
	}
	return err
}

// Guard waits until ctx ends, and returns nil, or until this node's part of the
// log turns out to be damaged, and returns a *DamagedError. The caller must then
// close the store.
func (s *Store) Guard(ctx context.Context) error {
	pulse.Idle(ctx)
	if !await.Next(ctx, s.damaged, nil) {
		return nil
	}
	return *s.damage.Load()
}

// renewSnapshots makes a new snapshot whenever one was found damaged, until the
// store closes. Nodes that lag need one.
func (s *Store) renewSnapshots(ctx context.Context, wanted <-chan struct{}) {
	for pulse.Idle(ctx); await.Next(ctx, wanted, nil); pulse.Idle(ctx) {
		pulse.Busy(ctx, pulse.Long)
		if err := s.raft.Snapshot().Error(); err != nil && ctx.Err() == nil {
			s.logger.Warn("cannot make a new snapshot in place of the damaged one yet", "err", err)
		}
	}
}
