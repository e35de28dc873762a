package raftstore

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// Rebegin writes a new log in dir, which must not exist. The log begins with a
// snapshot of the replayed machine, and self is its only voter. The machine must
// have begun its new incarnation before.
func (r Replayed) Rebegin(dir string, self cluster.NodeID) (err error) {
	if r.Machine.Incarnation() <= cluster.FirstIncarnation {
		return errors.New("a log is begun anew for a new incarnation only")
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return fmt.Errorf("begin the log anew: %w", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("begin the log anew: %w", err), os.RemoveAll(dir))
		}
	}()
	disk, err := openDisk(dir)
	if err != nil {
		return err
	}
	err = r.writeNumbers(disk)
	if err = errors.Join(err, disk.Close()); err != nil {
		return err
	}
	kept, err := openSnapshots(dir, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	kept.made = func(uint64) error { return nil }                  // writeNumbers has saved the index
	_, encoder := raft.NewInmemTransport(raft.ServerAddress(self)) // needed for an old field of snapshots
	sink, err := kept.Create(raft.SnapshotVersionMax, r.Last, r.LastTerm, onlyVoter(self), 1, encoder)
	if err != nil {
		return err
	}
	snapshot := fsmSnapshot{index: r.Last, frozen: r.Machine.Freeze()}
	if err := snapshot.Persist(sink); err != nil {
		return err
	}
	// The incarnation has a file of its own, because a start needs it before Raft
	// runs.
	return vfs.ReplaceFile(filepath.Join(dir, incarnationFile), fmt.Appendln(nil, uint64(r.Machine.Incarnation())), 0o600)
}

// incarnationFile holds the incarnation for which Rebegin has written the log.
const incarnationFile = "incarnation"

// Begun returns the incarnation for which Rebegin has written the log in dir, and
// the first one for any other log.
func Begun(dir string) (cluster.Incarnation, error) {
	text, err := os.ReadFile(filepath.Join(dir, incarnationFile))
	if errors.Is(err, fs.ErrNotExist) {
		return cluster.FirstIncarnation, nil
	}
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s is damaged: %w", filepath.Join(dir, incarnationFile), err)
	}
	return cluster.Incarnation(n), nil
}

// writeNumbers saves the numbers that must never be used twice: terms and
// sequences.
func (r Replayed) writeNumbers(disk *disk) error {
	if err := disk.SetUint64(termKey, r.Term+1); err != nil {
		return err
	}
	if err := disk.SetUint64(snapshotKey, r.Last); err != nil {
		return err
	}
	return disk.SetUint64(seqKey, max(r.sequence, 1))
}

// Restored returns the state of a backup, from which Rebegin can write a log.
func Restored(in io.Reader) (Replayed, error) {
	r := Replayed{Machine: machine.NewMachine(), Last: 1, LastTerm: 1, Term: 1, End: 1}
	return r, r.Machine.Restore(in)
}
