package raftstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// snapshots are Raft's snapshots on disk. A snapshot that is damaged or
// incomplete is set aside. Raft's own store has a checksum of the state, but not
// of the index, the term and the configuration. So this store writes a digest of
// those before the state. A state that is no complete snapshot never becomes one.
type snapshots struct {
	raft.SnapshotStore
	dir    string // raft's directory
	logger *slog.Logger
	made   func(index uint64) error // called before a snapshot becomes valid
	renew  func()                   // asks for a new snapshot, because one is damaged
}

// snapshotDir and damagedDir lie in Raft's directory.
const (
	snapshotDir = "snapshots" // as hashicorp/raft names it
	tmpSuffix   = ".tmp"      // the suffix of an unfinished snapshot
	damagedDir  = "damaged"
)

// metaDigest returns the digest of what Raft stores beside the state.
func metaDigest(index, term, confIndex uint64, c raft.Configuration) manifest.Digest {
	var b []byte
	for _, n := range []uint64{index, term, confIndex} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return manifest.DigestOf(append(b, raft.EncodeConfiguration(c)...))
}

// Create implements raft.SnapshotStore.
func (s *snapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, confIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(v, index, term, c, confIndex, t)
	if err != nil {
		return nil, err
	}
	digest := metaDigest(index, term, confIndex, c)
	if _, err := sink.Write(digest[:]); err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	r, w := io.Pipe()
	checked := &checkedSink{SnapshotSink: sink, index: index, store: s, pipe: w, result: make(chan error, 1)}
	go func() { // ends with Close or Cancel
		err := checkStream(r, index)
		_ = r.CloseWithError(err) // never fails
		checked.result <- err
	}()
	return checked, nil
}

// checkedSink checks a snapshot while it is written.
type checkedSink struct {
	raft.SnapshotSink
	index  uint64
	store  *snapshots
	pipe   *io.PipeWriter
	result chan error
	ended  bool
}

// Write implements io.Writer.
func (s *checkedSink) Write(b []byte) (int, error) {
	if _, err := s.pipe.Write(b); err != nil {
		return 0, err
	}
	return s.SnapshotSink.Write(b)
}

// Close completes the snapshot if its content is complete.
func (s *checkedSink) Close() error {
	if s.ended {
		return nil
	}
	s.ended = true
	_ = s.pipe.Close() // never fails
	if err := <-s.result; err != nil {
		return errors.Join(fmt.Errorf("%w: %w", machine.ErrSnapshot, err), s.SnapshotSink.Cancel())
	}
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	s.store.vouchFor(s.ID())
	return s.store.made(s.index)
}

// Cancel implements raft.SnapshotSink.
func (s *checkedSink) Cancel() error {
	if s.ended {
		return nil
	}
	s.ended = true
	_ = s.pipe.CloseWithError(errors.New("given up"))
	<-s.result
	return s.SnapshotSink.Cancel()
}

// checkStream reads a stream of fsmSnapshot.Persist to its end. It returns an error
// if the stream is incomplete, or has entries after index.
func checkStream(in io.Reader, index uint64) error {
	var through [8]byte
	if _, err := io.ReadFull(in, through[:]); err != nil {
		return err
	}
	if n := binary.BigEndian.Uint64(through[:]); n > index {
		return fmt.Errorf("it is of entry %d, and ends with entry %d", n, index)
	}
	return machine.CheckSnapshot(in)
}

// List implements raft.SnapshotStore: the newest first.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	all, err := s.SnapshotStore.List()
	for i := range all {
		all[i] = outer(all[i])
	}
	return all, err
}

// outer returns the size of a snapshot without the digest before the state.
func outer(m *raft.SnapshotMeta) *raft.SnapshotMeta {
	c := *m
	c.Size -= manifest.DigestSize
	return &c
}

// Open implements raft.SnapshotStore. It sets a damaged snapshot aside. A
// snapshot that cannot be read now stays. If the disk cannot read a part of it,
// another snapshot is made.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	m, in, err := s.open(id)
	if errors.Is(err, machine.ErrSnapshot) {
		s.setAside(id, err)
	}
	if errors.Is(err, machine.ErrSnapshot) || errors.Is(err, unix.EIO) {
		s.renew()
	}
	return m, in, err
}

// open returns an ErrSnapshot only if the content differs from what was written.
// Other errors, such as too many open files, say nothing about the content on the
// disk.
func (s *snapshots) open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	m, in, err := s.SnapshotStore.Open(id)
	if err != nil {
		return nil, nil, snapshotError(err)
	}
	var have manifest.Digest
	switch _, err = io.ReadFull(in, have[:]); {
	case m.ID != id:
		err = errors.New("it is stored under the wrong name")
	case err != nil:
	case have != metaDigest(m.Index, m.Term, m.ConfigurationIndex, m.Configuration):
		err = errors.New("its index, term or configuration is not what was written")
	default:
		return outer(m), in, nil
	}
	return nil, nil, errors.Join(snapshotError(err), in.Close())
}

// snapshotError makes err an ErrSnapshot, unless the system refused or failed a read. A missing file is
// damage, because the snapshot has lost it.
func snapshotError(err error) error {
	if no, ok := errors.AsType[syscall.Errno](err); ok && no != unix.ENOENT {
		return fmt.Errorf("a snapshot cannot be read: %w", err)
	}
	return fmt.Errorf("%w: %w", machine.ErrSnapshot, err)
}

// openSurely is open for a start. It tries again before it takes an unreadable
// part for damage, because nothing else can replace the snapshot then.
func (s *snapshots) openSurely(id string) (m *raft.SnapshotMeta, in io.ReadCloser, err error) {
	const tries = 3
	for range tries {
		if m, in, err = s.open(id); !errors.Is(err, unix.EIO) {
			return m, in, err
		}
	}
	return nil, nil, fmt.Errorf("%w: %w", machine.ErrSnapshot, err)
}

// names lists the existing snapshots, the newest first.
func (s *snapshots) names() ([]string, error) {
	entries, err := os.ReadDir(filepath.Join(s.dir, snapshotDir))
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if e.IsDir() && !strings.HasSuffix(e.Name(), tmpSuffix) { // else of a crash
			names = append(names, e.Name())
		}
	}
	slices.SortFunc(names, func(a, b string) int { return slices.Compare(ageOf(b), ageOf(a)) })
	return names, nil
}

// ageOf returns the parts of Raft's name for a snapshot: term, index and time.
func ageOf(name string) (age []uint64) {
	for part := range strings.SplitSeq(name, "-") {
		n, err := strconv.ParseUint(part, 10, 64)
		if err != nil {
			return nil
		}
		age = append(age, n)
	}
	return age
}

// placeAside returns where setAside puts the snapshot with some id or directory.
func (s *snapshots) placeAside(snapshot string) string {
	return filepath.Join(s.dir, damagedDir, filepath.Base(snapshot))
}

// hasSetAside reports whether a snapshot was ever found damaged.
func (s *snapshots) hasSetAside() bool {
	_, err := os.Stat(filepath.Join(s.dir, damagedDir))
	return err == nil
}

// setAside moves a damaged snapshot to damagedDir.
func (s *snapshots) setAside(id string, why error) {
	from, to := filepath.Join(s.dir, snapshotDir, id), s.placeAside(id)
	err := os.MkdirAll(filepath.Dir(to), 0o700)
	if err == nil {
		err = os.Rename(from, to)
	}
	s.logger.Error("a snapshot of the log is damaged; check the disk", "file", from, "why", why, "moved_to", to, "move_err", err)
}

// inspect reads every snapshot that is there and sets the damaged ones aside;
// what a crash left of one is removed. It returns the index of the newest one that is left, and which were damaged.
// restored is a snapshot that is known to be whole, or nil. With onlyNeeded, none is read that is older than a whole one.
func (s *snapshots) inspect(restored *raft.SnapshotMeta, onlyNeeded bool) (newest uint64, damaged []string, err error) {
	half, err := vfs.GlobDir(filepath.Join(s.dir, snapshotDir), "*"+tmpSuffix)
	for _, dir := range half {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	names, nerr := s.names()
	if err = errors.Join(err, nerr); err != nil {
		return 0, nil, err
	}
	if restored != nil {
		newest = restored.Index
		names = lists.Without(names, []string{restored.ID})
	}
	for _, name := range names {
		if onlyNeeded && newest > 0 {
			break
		}

		m, in, err := s.openSurely(name)
		if err == nil {
			err = in.Close()
		}
		if errors.Is(err, machine.ErrSnapshot) {
			damaged = append(damaged, filepath.Join(s.dir, snapshotDir, name))
			s.setAside(name, err)
			continue
		}
		if err != nil {
			return 0, nil, fmt.Errorf("%w; nothing was changed: see to that, then start this node again", err)
		}
		if newest == 0 {
			s.vouchFor(name) // an older version may have made it
		}
		newest = max(newest, m.Index)
	}
	return newest, damaged, nil
}

// oldest returns the index of the oldest stored snapshot, and 0 if there is only
// one. The log must reach back that far, in case a newer one is damaged.
func (s *snapshots) oldest() uint64 {
	all, err := s.SnapshotStore.List()
	if err != nil || len(all) < keepSnapshots {
		return 0
	}
	return all[len(all)-1].Index
}

// openSnapshots opens the snapshots of a log, and makes their directory if it is missing.
func openSnapshots(dir string, logger *slog.Logger) (*snapshots, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, keepSnapshots, newRaftLogger(logger))
	return &snapshots{SnapshotStore: files, dir: dir, logger: logger}, err
}
