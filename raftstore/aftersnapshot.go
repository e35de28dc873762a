package raftstore

import (
	"slices"

	"github.com/hashicorp/raft"
)

// followSnapshot lets Raft accept the first entries after a snapshot a second time, as after a lost answer. Raft would
// look for their predecessor in the log and refuse them, and the leader would send the same snapshot for ever.
func (s *Store) followSnapshot(a *raft.AppendEntriesRequest) {
	if a.PrevLogEntry == 0 || a.PrevLogEntry >= s.raft.LastIndex() || len(a.Entries) == 0 {
		return
	}
	kept, _ := s.kept.SnapshotStore.List() // after an error, the leader tries again
	if slices.ContainsFunc(kept, func(m *raft.SnapshotMeta) bool { return m.Index == a.PrevLogEntry && m.Term == a.PrevLogTerm }) {
		a.PrevLogEntry, a.PrevLogTerm = 0, 0 // so Raft does not look
	}
}
