package raftstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/periodic"
)

// An observer gets its log from a parent, which is any node that has the log. The
// parent reads committed entries from its own log here, and the Store of the
// observer stores them (replica.go). Only committed entries are sent, so Raft
// stays safe whichever node feeds another.

var (
	// ErrBehind means that the parent knows fewer entries of the log than the observer.
	ErrBehind = errors.New("this node's log ends before the observer's")
	// ErrDiverged means that two logs have different entries at an index that is committed.
	ErrDiverged = errors.New("the observer's log is not a part of this cluster's")
)

// Place is a position in a log.
type Place struct {
	Applied, AppliedTerm uint64 // the last entry that is known to be committed
	Last, LastTerm       uint64 // the last entry
}

// Place returns how far this node's log goes.
func (s *Store) Place() (p Place, err error) {
	p.Applied, p.Last = s.raft.AppliedIndex(), s.raft.LastIndex()
	if p.AppliedTerm, err = s.termOf(p.Applied); err != nil {
		return p, err
	}
	p.LastTerm, err = s.termOf(p.Last)
	return p, err
}

// termOf returns the term of an entry in the log, or of the last entry of a
// snapshot. If the entry is in neither, the error is raft.ErrLogNotFound.
func (s *Store) termOf(index uint64) (uint64, error) {
	if index == 0 {
		return 0, nil
	}
	var entry raft.Log
	err := s.entry(index, &entry)
	if err == nil || !errors.Is(err, raft.ErrLogNotFound) {
		return entry.Term, err
	}
	return s.keptTerm(index)
}

// keptTerm is termOf for the last entry of a snapshot alone.
func (s *Store) keptTerm(index uint64) (uint64, error) {
	kept, err := s.kept.List()
	if err != nil {
		return 0, err
	}
	for _, m := range kept {
		if m.Index == index {
			return m.Term, nil
		}
	}
	return 0, raft.ErrLogNotFound
}

// entry reads an entry of the log. It does not run on Raft's goroutine, so it
// returns damage as an error.
func (s *Store) entry(index uint64, into *raft.Log) error {
	err := s.logs.GetLog(index, into)
	s.report(err)
	return promised(err)
}

// Feed is the position of a parent in the log of one observer. One goroutine uses
// it.
type Feed struct {
	s              *Store
	prev, prevTerm uint64 // the observer has all entries up to this one
}

// Portion is the next message from a parent. It holds the entries after Prev, or a snapshot that
// replaces all entries up to its index.
type Portion struct {
	Prev, PrevTerm uint64
	Entries        []*raft.Log
	Snapshot       *raft.SnapshotMeta
	Content        io.ReadCloser // of the snapshot; the caller closes it
}

const (
	// feedEntries and feedBytes bound a portion. It is one message, which must
	// fit through a slow link, because an observer leaves a parent whose next
	// message takes seconds.
	feedEntries = 256
	feedBytes   = 32 << 10
	// feedPollInterval is how often a feed checks for entries that belong to Raft itself,
	// which no event announces.
	feedPollInterval = time.Second
)

// Feed begins after the entries that an observer has. The error is ErrBehind if
// the observer knows more committed entries than this node.
func (s *Store) Feed(p Place) (*Feed, error) {
	known, logged := s.committed()
	if p.Applied > known {
		return nil, fmt.Errorf("%w: at entry %d, the observer's at %d", ErrBehind, known, p.Applied)
	}
	// If the last entry of the observer is in this log, so are all entries before
	// it. That last entry is sent again: after a restart, the observer does not
	// know that it is committed, and no later entry may ever come to tell it.
	if p.Applied < p.Last && p.Last <= logged {
		last, lerr := s.termOf(p.Last)
		before, berr := s.termOf(p.Last - 1)
		if lerr == nil && berr == nil && last == p.LastTerm {
			return &Feed{s: s, prev: p.Last - 1, prevTerm: before}, nil
		}
	}
	switch term, err := s.termOf(p.Applied); {
	case p.Applied > logged && p.Applied < known: // within a snapshot
	case errors.Is(err, raft.ErrLogNotFound): // long gone; Next sends a snapshot
	case err != nil:
		return nil, err
	case term != p.AppliedTerm:
		return nil, fmt.Errorf("%w: entry %d is of term %d here, and of term %d there", ErrDiverged, p.Applied, term, p.AppliedTerm)
	}
	return &Feed{s: s, prev: p.Applied, prevTerm: p.AppliedTerm}, nil
}

// committed returns the last entry that is known to be committed (known), and the
// last one up to which the log on disk has the committed entries (logged). They
// differ after a snapshot was restored or received: until the next entry arrives,
// the log may end earlier, or have entries that were replaced. If the log has the
// last entry of the snapshot, it fits the snapshot.
func (s *Store) committed() (known, logged uint64) {
	applied := s.raft.AppliedIndex() // first: it never goes ahead but by a snapshot
	logged = s.raft.CommitIndex()
	if applied <= logged {
		return logged, logged
	}
	var entry raft.Log
	if kept, err := s.keptTerm(applied); err == nil && s.entry(applied, &entry) == nil && entry.Term == kept {
		logged = applied
	}
	return applied, logged
}

// Next waits for committed entries that the observer does not have, and assumes
// that the caller sends them. If the log no longer has them, Next returns the
// newest snapshot.
func (f *Feed) Next(ctx context.Context) (Portion, error) {
	for {
		moved := f.s.applied.Next()
		if max(f.s.raft.CommitIndex(), f.s.raft.AppliedIndex()) > f.prev {
			if _, logged := f.s.committed(); logged > f.prev {
				if p, err := f.entries(logged); !errors.Is(err, raft.ErrLogNotFound) {
					return p, err
				}
			}
			return f.snapshot()
		}
		select {
		case <-moved:
		case <-periodic.Next(feedPollInterval):
		case <-f.s.life.Done():
			return Portion{}, ErrClosed
		case <-ctx.Done():
			return Portion{}, ctx.Err()
		}
	}
}

func (f *Feed) entries(committed uint64) (Portion, error) {
	p := Portion{Prev: f.prev, PrevTerm: f.prevTerm}
	for size := 0; f.prev < committed && len(p.Entries) < feedEntries && size < feedBytes; {
		entry := new(raft.Log)
		if err := f.s.entry(f.prev+1, entry); err != nil {
			if len(p.Entries) > 0 && errors.Is(err, raft.ErrLogNotFound) {
				break // the log was compacted right now; the next call returns a snapshot
			}
			return Portion{}, err
		}
		p.Entries = append(p.Entries, entry)
		f.prev, f.prevTerm = entry.Index, entry.Term
		size += len(entry.Data)
	}
	f.s.transport.traffic.sent.Add(commandBytes(p.Entries))
	return p, nil
}

func (f *Feed) snapshot() (Portion, error) {
	all, err := f.s.kept.List()
	if err != nil {
		return Portion{}, err
	}
	if len(all) == 0 || all[0].Index <= f.prev {
		return Portion{}, fmt.Errorf("%w: there is no entry behind %d and no snapshot of one", ErrBehind, f.prev)
	}
	meta, in, err := f.s.kept.Open(all[0].ID)
	if err != nil {
		return Portion{}, err
	}
	f.prev, f.prevTerm = meta.Index, meta.Term
	return Portion{Snapshot: meta, Content: in}, nil
}

// ParentState is a parent's view of the cluster at one moment.
type ParentState struct {
	Leader   cluster.NodeID
	Quorum   bool   // a leader works, as far as the parent can see
	CaughtUp bool   // the parent has applied what that leader had committed when it was found
	Applied  uint64 // index that the parent has applied
}

// Tell returns this node's view of the cluster, for the observers that it feeds. An observer with a
// full disk takes no more entries. Its children then treat it like a node without a leader, and
// look for another parent.
func (s *Store) Tell() ParentState {
	leader, _ := s.Leader()
	t := ParentState{Leader: leader, Quorum: s.Quorum(), CaughtUp: s.CaughtUp()}
	t.Applied = s.fsm.applied.Load() // read last, so that the other values are not newer
	if s.fed.Load() != nil && s.room() != nil {
		t.Quorum = false
	}
	t.CaughtUp = t.CaughtUp && t.Quorum
	return t
}

// AppliedIndex is the entry up to which this node has applied the log.
func (s *Store) AppliedIndex() uint64 { return s.raft.AppliedIndex() }
