package raftstore

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
)

// Mark names a committed entry. Index and term alone do not, because a restored voter uses both again.
type Mark struct {
	Index uint64 `json:"i,omitempty"`
	Term  uint64 `json:"t,omitempty"`
	Hash  uint64 `json:"h,omitempty"` // 0 if a snapshot has replaced the entry
	// Files is the digest of all trees at Revision. It counts where the entry cannot be compared.
	Revision manifest.Revision `json:"r,omitempty"`
	Files    uint64            `json:"f,omitempty"`
}

// Mark names an applied entry. That is the one at index, or the last change of the voters if that is later.
func (s *Store) Mark(index uint64) Mark {
	applied := s.fsm.applied.Load()
	m := Mark{Index: min(applied, max(index, s.fsm.votersChanged.Load()))}
	m.Term, m.Hash = s.hashAt(m.Index)
	if index > applied {
		revision, files := s.machine.FilesDigest()
		m.Revision, m.Files = revision, files[0]
	}
	return m
}

// hashAt returns zeros for an entry that cannot be read. It does so up to the snapshot, too, because
// the log may still have uncommitted entries there.
func (s *Store) hashAt(index uint64) (term, hash uint64) {
	var e raft.Log
	if index <= s.fsm.restored.Load() || s.disk.GetLog(index, &e) != nil {
		return 0, 0
	}
	return e.Term, hashOf(&e)
}

func hashOf(e *raft.Log) uint64 {
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, e.Term), e.Data...))
	return binary.BigEndian.Uint64(sum[:])
}

// SharedWith names the last applied entry that another node is known to have had. reached is the index that it has reported.
func (s *Store) SharedWith(id cluster.NodeID, reached uint64) Mark {
	value, _ := s.fsm.ledAlone.Load(id)
	wrote, _ := value.(uint64)
	m := Mark{Index: min(s.fsm.applied.Load(), max(reached, wrote))}
	m.Term, m.Hash = s.hashAt(m.Index)
	return m
}

// LacksFiles reports whether the applied revisions are known not to include that of a mark.
func (s *Store) LacksFiles(m Mark) bool {
	if m.Revision == 0 {
		return false
	}
	files, known := s.machine.FilesDigestAt(m.Revision)
	return known && files[0] != m.Files || s.machine.Revision() < m.Revision
}

// Lacks reports whether this log ends before a mark, or is known to have another history there.
func (s *Store) Lacks(m Mark) bool {
	if _, stored := s.disk.ends(); m.Index > max(stored, s.raft.LastIndex()) {
		return true
	}
	if _, hash := s.hashAt(m.Index); hash != 0 && m.Hash != 0 {
		return hash != m.Hash
	}
	complete := s.CaughtUp() && s.fsm.applied.Load() >= s.raft.LastIndex()
	return (complete || s.machine.Revision() >= m.Revision) && s.LacksFiles(m)
}

// HidesFork reports whether this node has applied another history up to a mark, although Raft finds the same term there.
// Raft would then join the two logs. That happens if restored voters hold an election in a term that the cluster has had.
func (s *Store) HidesFork(m Mark) bool {
	term, hash := s.hashAt(m.Index)
	if m.Index > s.fsm.applied.Load() || hash == 0 || term != m.Term {
		return false
	}

	files, isKnown := s.machine.FilesDigestAt(m.Revision)
	return hash != m.Hash || m.Revision > 0 && isKnown && files[0] != m.Files
}

// Rebuilding reports whether the log was replaced or went back, and has not caught up since.
func (s *Store) Rebuilding() bool { return s.voteFloor.Load() != nil }

// MarkRestored makes the closed log in dir keep the promises that it has forgotten. The node gives no
// further vote up to term. Until it has caught up, it votes only for a log that reaches floor. A reason
// in abandon marks the log for a rebuild.
func MarkRestored(dir string, term uint64, floor Mark, abandon string) (err error) {
	d, err := openDisk(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	own, err := number(d, string(termKey))
	if err != nil {
		return err
	}
	term = max(term, own, floor.Term)
	err = errors.Join(d.SetUint64(termKey, term), d.Set(candidateKey, []byte("forgotten")), d.SetUint64(voteTermKey, term))
	if err != nil {
		return err
	}
	at := position{Term: floor.Term, Index: floor.Index}
	if at.Term == 0 && at.Index > 0 { // the other member has the entry only in a snapshot
		at.Term = 1
	}
	if abandon != "" {
		return writeValue(d, divergedKey, divergenceReason{Why: abandon, Floor: &at})
	}
	earlier, err := readValue[position](d, voteFloorKey)
	if err != nil || at.Index == 0 || earlier != nil && at.before(*earlier) {
		return err
	}
	return writeValue(d, voteFloorKey, at)
}

func writeValue(d *disk, key []byte, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return d.Set(key, b)
}
