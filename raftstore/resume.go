package raftstore

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/manifest"
)

// committedKey is the index of an entry that is committed, as are all before it.
var committedKey = []byte("gatesync-committed")

// markInterval is how often the newest committed entry is noted, if it has changed.
const markInterval = time.Second

// provenRevision returns the revision up to which the entries after the mark are known to be
// committed. They must be applied at the start, so that a leader cannot replace them unnoticed.
// A log that ends in an earlier term may have other entries than those which the node acted on.
func (s *Store) provenRevision() manifest.Revision {
	mark, markErr := number(s.disk, string(committedKey))
	term, termErr := number(s.disk, string(termKey))
	last, lastErr := lastOf(s.disk)
	if s.cfg.KnownRevision == nil || errors.Join(markErr, termErr, lastErr) != nil || last.Index <= mark || last.Term != term {
		return 0
	}
	return s.cfg.KnownRevision()
}

// resume applies the entries that were committed before the start. Raft keeps no
// commit index on disk and applies nothing before it hears from a leader. So a
// node without a quorum would know the state of its last snapshot alone.
func (s *Store) resume(proven manifest.Revision) error {
	mark, err := number(s.disk, string(committedKey))
	if err != nil {
		return err
	}
	s.fsm.mu.Lock()
	defer s.fsm.mu.Unlock()
	first, last := s.disk.ends()
	from := s.fsm.applied.Load() + 1
	if first > from {
		return nil // Raft has installed a snapshot or compacted the log meanwhile
	}
	for i := from; i <= last && (i <= mark || s.machine.Revision() < proven); i++ {
		var entry raft.Log
		if err := s.disk.GetLog(i, &entry); errors.Is(err, raft.ErrLogNotFound) {
			return nil // compacted meanwhile
		} else if err != nil {
			return promised(err)
		}
		switch entry.Type {
		case raft.LogCommand:
			s.fsm.apply(&entry)
		case raft.LogConfiguration:
			c, err := decodeConfiguration(entry.Data)
			if err != nil {
				return err
			}
			s.fsm.configure(i, c)
		}
		s.fsm.resumed = i
	}
	return nil
}

// markCommitted notes the newest committed entry for the next start, until the
// store closes.
func (s *Store) markCommitted(ctx context.Context) {
	for noted := uint64(0); s.pause(ctx, markInterval); {
		if now := s.fsm.applied.Load(); now != noted && s.noteCommitted(now) == nil {
			noted = now
		}
	}
}

func (s *Store) noteCommitted(index uint64) error {
	err := s.disk.SetUint64(committedKey, index)
	s.report(err)
	return err
}
