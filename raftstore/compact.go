package raftstore

import "fmt"

// briefSnapshotThreshold is Tuning.SnapshotThreshold for Compact. It is lower, because such a node reads these entries at each command.
const briefSnapshotThreshold = 512

// Compact makes a snapshot and removes old entries, if enough have followed the last snapshot.
// It is for a node that runs too briefly for Raft's own timer.
func (s *Store) Compact() error {
	snapshots, err := s.kept.SnapshotStore.List() // the newest first
	if err != nil {
		return fmt.Errorf("list the snapshots: %w", err)
	}
	var compacted uint64
	if len(snapshots) > 0 {
		compacted = snapshots[0].Index
	}

	threshold := min(briefSnapshotThreshold, s.cfg.Tuning.SnapshotThreshold)
	if s.fsm.applied.Load() < compacted+threshold {
		return nil
	}
	return s.raft.Snapshot().Error()
}
