package raftstore

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/raftstore/machine"
)

// Checkpoint is the digest of the replicated state after one entry of the log. All members have
// the same digest at the same index.
type Checkpoint struct {
	Index  uint64
	Digest [24]byte
}

// keptCheckpoints is the least number of recent checkpoints that a node remembers. They must
// cover the time that the checkpoint of another member needs to arrive.
const keptCheckpoints = 8192

// checkpoints are the digests after the newest entries. Safe for concurrent use.
type checkpoints struct {
	mu      sync.Mutex
	recent  []Checkpoint // by index
	cluster uint64       // the newest ClusterDigest, which no changeset changes
}

// add notes the state of m after an entry.
func (c *checkpoints) add(index uint64, m *machine.Machine, changeset bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !changeset {
		c.cluster = m.ClusterDigest()
	}
	_, files := m.FilesDigest()
	next := Checkpoint{Index: index}
	for i, n := range [...]uint64{files[0], files[1], c.cluster} {
		binary.BigEndian.PutUint64(next.Digest[8*i:], n)
	}
	if len(c.recent) == 2*keptCheckpoints {
		c.recent = slices.Delete(c.recent, 0, keptCheckpoints)
	}
	c.recent = append(c.recent, next)
}

// forget drops all checkpoints, because a snapshot skips the entries after them.
func (c *checkpoints) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recent = nil
}

func (c *checkpoints) newest() Checkpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.recent) == 0 {
		return Checkpoint{}
	}
	return c.recent[len(c.recent)-1]
}

func (c *checkpoints) at(index uint64) (Checkpoint, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i, found := slices.BinarySearchFunc(c.recent, index, func(p Checkpoint, index uint64) int { return cmp.Compare(p.Index, index) })
	switch {
	case found:
		return c.recent[i], true
	case i == 0 || i == len(c.recent):
		return Checkpoint{}, false
	}
	return Checkpoint{Index: index, Digest: c.recent[i-1].Digest}, true // the entry belongs to Raft and changes no state
}

// Checkpoint returns the digest after the newest applied entry. Its index is 0 if there is none.
func (s *Store) Checkpoint() Checkpoint { return s.fsm.checkpoints.newest() }

// CheckpointAt returns the digest after an entry. It returns false if the entry is not applied
// yet, or was applied too long ago.
func (s *Store) CheckpointAt(index uint64) (Checkpoint, bool) { return s.fsm.checkpoints.at(index) }
