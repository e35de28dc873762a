package raftstore

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// ErrNoLog means that the directory holds no log.
var ErrNoLog = errors.New("there is no log")

// Replayed is the content of a log that no daemon uses.
type Replayed struct {
	Machine  *machine.Machine
	Snapshot uint64 // index of the snapshot before the first applied entry; 0: none
	Last     uint64 // index of the last entry that was applied
	LastTerm uint64 // its term
	Term     uint64 // the newest term in which this node has taken part
	End      uint64 // index of the last entry in the log
	Servers  []cluster.Member
	Applied  Mark // the last entry that has reached the machine, without its files
	sequence uint64
	unusable error // why no snapshot could be used
}

// Tailing is an entry after the index mark of Replay.
type Tailing struct {
	Index   uint64
	Command *pb.Command // nil: not a command
	Outcome *pb.Outcome
}

// Exists reports whether a directory holds a log.
func Exists(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, logFile))
	return err == nil
}

// Replay applies the log in dir to a new machine, up to the entry upTo. With 0 it
// applies all entries, also those that may not be committed, because the commit
// index is not on disk. It passes the entries after mark to tail, which may be nil.
// No daemon may use dir, and Replay changes nothing there. If this version does not
// know the format of the log, the error is a *NewerError.
//
// raft.RecoverCluster also replays a log, but skips the entries that change the
// voters. The machine needs them to check receipts.
func Replay(dir string, upTo, mark uint64, tail func(Tailing)) (r Replayed, err error) {
	if !Exists(dir) {
		return r, fmt.Errorf("%s: %w", dir, ErrNoLog)
	}
	err = readLog(dir, func(d *disk) (err error) {
		if err := d.checkEntries(); err != nil { // Open also refuses damage behind a snapshot
			return fmt.Errorf("open the log in %s: %w", dir, promised(err))
		}
		r, err = replayDisk(dir, d, upTo, mark, tail)
		return err
	})
	return r, err
}

// Replay applies all entries of the open log to a new machine, like the function of that name. It can fail
// if the log is trimmed meanwhile.
func (s *Store) Replay(mark uint64, tail func(Tailing)) (Replayed, error) {
	return replayDisk(s.cfg.Dir, s.disk, 0, mark, tail)
}

func replayDisk(dir string, disk *disk, upTo, mark uint64, tail func(Tailing)) (r Replayed, err error) {
	r.Machine = machine.NewMachine()
	newer := uint32(0)
	f := &fsm{machine: r.Machine, moved: func(bool) {}, ahead: func(n uint32) { newer = n }}
	snapshots, err := snapshotsIn(dir)
	if err == nil && snapshots != nil {
		err = r.restoreFrom(snapshots, f) // all entries of a snapshot are committed
	}
	if err != nil {
		return r, err
	}
	if r.Term, err = number(disk, string(termKey)); err != nil {
		return r, err
	}
	if r.sequence, err = number(disk, string(seqKey)); err != nil {
		return r, err
	}
	r.Term = max(r.Term, r.LastTerm)
	err = r.apply(disk, f, upTo, mark, tail)
	if newer > 0 { // this version does not know what follows that entry
		err = &machine.NewerError{What: "the log in " + dir, Format: newer}
	}
	return r, err
}

func openReadOnly(dir string) (*disk, error) {
	disk, err := useDisk(filepath.Join(dir, logFile), true)
	if err != nil {
		return nil, fmt.Errorf("open the log in %s: %w", dir, promised(err))
	}
	return disk, nil
}

// readLog calls read with the closed log in dir, unless there is none.
func readLog(dir string, read func(*disk) error) error {
	if !Exists(dir) {
		return nil
	}
	disk, err := openReadOnly(dir)
	if err != nil {
		return err
	}
	return errors.Join(read(disk), disk.Close())
}

// snapshotsIn opens the snapshots of a log. It returns nil if there are none.
func snapshotsIn(dir string) (*snapshots, error) {
	if _, err := os.Stat(filepath.Join(dir, snapshotDir)); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return openSnapshots(dir, slog.New(slog.DiscardHandler))
}

func number(disk *disk, key string) (uint64, error) {
	n, err := disk.GetUint64([]byte(key))
	if errors.Is(err, errKeyNotFound) {
		return 0, nil
	}
	return n, promised(err)
}

func (r *Replayed) restoreFrom(snapshots *snapshots, f *fsm) error {
	names, err := snapshots.names()
	if err != nil {
		return fmt.Errorf("list the snapshots in %s: %w", snapshots.dir, err)
	}
	var errs []error
	for _, name := range names {
		meta, in, err := snapshots.openSurely(name)
		if err == nil {
			err = f.Restore(in)
		} else if !errors.Is(err, machine.ErrSnapshot) {
			return fmt.Errorf("read the snapshots in %s: %w", snapshots.dir, err)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		r.Snapshot, r.Last, r.LastTerm = meta.Index, meta.Index, meta.Term
		r.Applied = Mark{Index: meta.Index}
		r.configure(f, meta.Index, meta.Configuration)
		return nil
	}
	r.unusable = errors.Join(errs...) // the log may still reach back to its beginning
	return nil
}

func (r *Replayed) configure(f *fsm, index uint64, c raft.Configuration) {
	r.Servers = serversOf(c)
	f.StoreConfiguration(index, c)
}

// apply applies the entries behind the snapshot.
func (r *Replayed) apply(disk *disk, f *fsm, upTo, mark uint64, tail func(Tailing)) error {
	first, end := disk.ends()
	r.End = max(end, r.Last)
	newest, err := number(disk, string(snapshotKey))
	if err != nil {
		return err
	}
	if first > r.Last+1 || r.End < newest {
		gap := fmt.Errorf("the log begins with entry %d and ends with %d, the newest usable snapshot is of entry %d, and there was one of %d", first, end, r.Last, newest)
		return &DamagedError{File: disk.file, Err: errors.Join(gap, r.unusable)}
	}
	if upTo != 0 {
		end = min(end, upTo)
	}
	for index := r.Last + 1; index <= end; index++ {
		var entry raft.Log
		if err := disk.GetLog(index, &entry); err != nil {
			return fmt.Errorf("read entry %d of the log: %w", index, promised(err))
		}
		t := Tailing{Index: index}
		switch entry.Type {
		case raft.LogCommand:
			t.Outcome, _ = f.Apply(&entry).(*pb.Outcome)
			t.Command = new(pb.Command)
			if proto.Unmarshal(entry.Data, t.Command) != nil {
				t.Command = nil
			}
		case raft.LogConfiguration:
			c, err := decodeConfiguration(entry.Data)
			if err != nil {
				return fmt.Errorf("entry %d of the log: %w", index, err)
			}
			r.configure(f, index, c)
		}
		r.Last, r.LastTerm = entry.Index, entry.Term
		if f.applied.Load() == index {
			r.Applied = Mark{Index: index, Term: entry.Term, Hash: hashOf(&entry)}
		}
		if index > mark && tail != nil {
			tail(t)
		}
	}
	r.Term = max(r.Term, r.LastTerm)
	return nil
}

// decodeConfiguration calls Raft's decoder, which panics on malformed bytes, and
// returns an error instead.
func decodeConfiguration(b []byte) (c raft.Configuration, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("no configuration: %v", p)
		}
	}()
	return raft.DecodeConfiguration(b), nil
}

// Extent returns the newest term and the index of the last entry of the log in
// dir, which no daemon may be using. Both are zero if there is no log.
func Extent(dir string) (term, last uint64, err error) {
	err = readLog(dir, func(disk *disk) (err error) {
		if term, err = number(disk, string(termKey)); err != nil {
			return err
		}
		_, end := disk.ends()
		// After a snapshot the log may be empty.
		newest, err := number(disk, string(snapshotKey))
		last = max(end, newest)
		return err
	})
	return term, last, err
}

// Extent returns this node's term, the index of its last applied entry and the
// index of its last entry. The first two never decrease.
func (s *Store) Extent() (term, applied, last uint64) {
	return s.raft.CurrentTerm(), s.fsm.applied.Load(), s.raft.LastIndex()
}

// Silence closes this node's Raft connections until the store is closed. The
// cluster continues without it.
func (s *Store) Silence() { s.stream.fence(silenced) }
