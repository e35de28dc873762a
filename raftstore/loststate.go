package raftstore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// lostStateFile has the state that a snapshot with another past has replaced. Raft has dropped the entries of that state.
const lostStateFile = "lost.state"

// keepLostState abandons the log after a snapshot with another past, and saves the state from before that snapshot.
// The mark comes first, so that no log which stays in use has such a file.
func (s *Store) keepLostState(snapshot uint64, lost *machine.Frozen) {
	// If the mark cannot be saved now, the caller of Abandon tries again.
	_ = s.diverge(0, "the leader's snapshot of entry %d lacks a change that this node has applied", snapshot)

	err := atomicfile.Create(filepath.Join(s.cfg.Dir, lostStateFile), func(temp string) error {
		f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		_, err = lost.WriteTo(f)
		return errors.Join(err, f.Sync(), f.Close())
	})
	if err != nil {
		s.logger.Error("cannot keep the state that the leader's snapshot has replaced; its files become saved copies", "err", err)
	}
}

// LostState returns the state that a node had before it abandoned the log in dir. It includes the entries that were not
// known to be committed, because those may have been acknowledged. No daemon may be using dir.
func LostState(dir string) (*machine.Machine, error) {
	f, err := os.Open(filepath.Join(dir, lostStateFile))
	if errors.Is(err, fs.ErrNotExist) {
		replayed, err := Replay(dir, 0, 0, nil)
		return replayed.Machine, err
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()

	lost := machine.NewMachine()
	return lost, lost.Restore(f)
}
