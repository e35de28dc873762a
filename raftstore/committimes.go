package raftstore

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// CommitTimes returns the newest revision, and the time of each commit in the history that is
// later than since.
func (s *Store) CommitTimes(since time.Time) (newest manifest.Revision, times []time.Time) {
	return s.machine.CommitTimes(since)
}
