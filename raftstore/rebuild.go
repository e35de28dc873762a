package raftstore

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

// A node that has diverged begins with an empty log, and the leader fills it. The node stays the
// member that it was, so it must keep its promises: the new log has the term and the vote of the
// old one. Until the node has caught up, it also votes as if it still had the old entries.

// Raft's own keys.
var (
	termKey      = []byte("CurrentTerm")
	voteTermKey  = []byte("LastVoteTerm")
	candidateKey = []byte("LastVoteCand")
)

// voteFloorKey holds the end of the log before a rebuild. It is empty once the node has caught up.
var voteFloorKey = []byte("gatesync-vote-floor")

// errRebuilding refuses a vote.
var errRebuilding = errors.New("this node rebuilds its log, and the candidate lacks entries that it had before")

// errMayNotLead refuses this node's vote for itself.
var errMayNotLead = errors.New("another node may have a newer log")

// position is the last entry of a log.
type position struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// before reports whether Raft takes p for less up to date than q.
func (p position) before(q position) bool {
	return p.Term < q.Term || p.Term == q.Term && p.Index < q.Index
}

// readValue decodes a stable value. It returns nil if the value is missing or empty.
func readValue[T any](d *disk, key []byte) (*T, error) {
	b, err := d.Get(key)
	if errors.Is(err, errKeyNotFound) || err == nil && len(b) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, promised(err)
	}
	v := new(T)
	return v, json.Unmarshal(b, v)
}

// lastOf returns the last entry of a log, and zero if the log has no entries.
func lastOf(d *disk) (position, error) {
	_, last := d.ends()
	if last == 0 {
		return position{}, nil
	}
	var entry raft.Log
	err := d.GetLog(last, &entry)
	return position{Term: entry.Term, Index: last}, err
}

// Abandoned returns why the log in dir was abandoned, and "" if it was not. No daemon may be
// using dir.
func Abandoned(dir string) (why string, err error) {
	err = readLog(dir, func(d *disk) error {
		v, err := readValue[divergenceReason](d, divergedKey)
		if v != nil {
			why = v.Why
		}
		return err
	})
	return why, err
}

// WriteSuccessor writes the empty log that replaces the abandoned one in dir. It overwrites the
// directory next, and changes nothing in dir.
func WriteSuccessor(dir, next string) (err error) {
	old, err := openReadOnly(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, old.Close()) }()
	floor, err := voteFloorAfter(old, dir)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(next); err != nil {
		return err
	}
	d, err := openDisk(next)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	for _, key := range [][]byte{termKey, voteTermKey, candidateKey, seqKey} {
		value, err := old.Get(key)
		if err == nil {
			err = d.Set(key, value)
		}
		if err != nil && !errors.Is(err, errKeyNotFound) {
			return err
		}
	}
	return errors.Join(writeValue(d, voteFloorKey, floor), vfs.SyncDir(next))
}

// voteFloorAfter returns the last entry of an abandoned log that the cluster may count on.
func voteFloorAfter(old *disk, dir string) (position, error) {
	floor, err := lastOf(old)
	if err != nil {
		return floor, err
	}
	kept, err := snapshotsIn(dir)
	if err != nil {
		return floor, err
	}
	if kept != nil {
		all, err := kept.List()
		if err != nil {
			return floor, err
		}
		if len(all) > 0 && all[0].Index > floor.Index {
			floor = position{Term: all[0].Term, Index: all[0].Index}
		}
	}
	earlier, err := readValue[position](old, voteFloorKey)
	if err != nil {
		return floor, err
	}
	if earlier != nil && floor.before(*earlier) { // the rebuild before this one had not ended
		floor = *earlier
	}
	v, err := readValue[divergenceReason](old, divergedKey)
	if v != nil && v.Floor != nil {
		return *v.Floor, err
	}
	if v != nil && v.Shared > 0 {
		floor.Index = min(floor.Index, v.Shared)
	}
	return floor, err
}

// mayVoteFor refuses a candidate whose log ends before the one that this node has abandoned.
func (s *Store) mayVoteFor(candidate position) error {
	if floor := s.voteFloor.Load(); floor != nil && candidate.before(*floor) {
		return errRebuilding
	}
	return nil
}

// endRebuild lets a node that has caught up vote by its own log again. It first notes the
// committed entries, so that a restart does not show the trees an earlier state.
func (s *Store) endRebuild() {
	if s.voteFloor.Load() == nil {
		return
	}
	err := s.noteCommitted(s.fsm.applied.Load())
	if err == nil {
		err = s.disk.Set(voteFloorKey, nil)
	}
	if err != nil {
		s.logger.Warn("cannot store that the log is rebuilt; the next start notes it", "err", err)
	}
	s.voteFloor.Store(nil)
}

// ownVote applies MayLead and mayVoteFor to this node as a candidate. A log that is partly rebuilt may name
// this node as the only voter, and then Raft would ask no other node.
type ownVote struct {
	raft.StableStore
	store *Store
}

// Set implements raft.StableStore. Raft gives up an election if it cannot save its vote.
func (o ownVote) Set(key, value []byte) error {
	stands := bytes.Equal(key, candidateKey) && string(value) == string(o.store.cfg.ID)
	if stands && !o.store.cfg.MayLead() {
		return errMayNotLead
	}
	if stands && o.store.voteFloor.Load() != nil {
		last, err := lastOf(o.store.disk)
		if err == nil {
			err = o.store.mayVoteFor(last)
		}
		if err != nil {
			return fmt.Errorf("this node does not stand for election: %w", err)
		}
	}
	return o.StableStore.Set(key, value)
}
