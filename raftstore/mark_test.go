package raftstore

import (
	"fmt"
	"math"
	"testing"
)

// Where a snapshot has replaced the entry of a mark, the digest of the files decides.
func TestMarksAfterCompaction(t *testing.T) {
	c := newTestCluster(t)
	c.tune.TrailingLogs = 1
	s := c.found(1)[0]
	var marks []Mark
	for i := range 5 {
		c.mkdir(s, fmt.Sprint("d", i))
		marks = append(marks, s.Mark(math.MaxUint64))
	}
	c.must(s.raft.Snapshot().Error())
	check := func(s *Store) {
		t.Helper()
		for _, m := range marks {
			if s.Lacks(m) {
				t.Errorf("the intact log lacks %+v", m)
			}
		}
		other := marks[0]
		other.Hash, other.Files = 0, other.Files+1 // the sender has compacted its log, too
		if !s.Lacks(other) {
			t.Error("another history is not recognised")
		}
	}
	check(s)
	c.close(s)
	check(c.open(s.cfg.ID))
}
