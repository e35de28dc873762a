package raftstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash"
	"hash/crc32"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// This file lets a start read its snapshot only once, because a node that runs from cron starts all the time.
// Raft's checksum takes a slow pass of its own. Two sums beside the snapshot make it needless: one of the head,
// which is all that Peek reads, and one of the whole file, on which a single command relies. A daemon verifies the
// snapshot's own digest instead.
// Whatever goes wrong here, the start goes on with Raft's checksum.

const (
	// stateFile is the content of a snapshot, as hashicorp/raft names it. sumsFile lies beside it, and has its stateSums.
	stateFile = "state.bin"
	sumsFile  = "state.sums"
	// headSize is enough for the index and the header of the machine's snapshot.
	headSize = 64 << 10
	// indexSize is the length of the index with which an fsmSnapshot begins.
	indexSize = 8
)

var (
	errNoHead   = errors.New("the head of the snapshot cannot be verified")
	errWrongSum = errors.New("the snapshot does not match its checksum")
)

// stateSums are CRC-32C checksums, which are several times as fast as the snapshot's own digest.
type stateSums struct{ Head, Whole uint32 }

func newSum() hash.Hash32 { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) }

// openHead reads the head of the snapshot in a directory, and returns the open file with the rest.
func openHead(dir string) (head []byte, rest *os.File, err error) {
	if rest, err = os.Open(filepath.Join(dir, stateFile)); err != nil {
		return nil, nil, err
	}
	if head, err = io.ReadAll(io.LimitReader(rest, headSize)); err != nil {
		return nil, nil, errors.Join(err, rest.Close())
	}
	return head, rest, nil
}

// vouchFor saves the sums of a snapshot that is known to be whole. If that file is lost or torn, a start only takes longer.
func (s *snapshots) vouchFor(id string) {
	dir := filepath.Join(s.dir, snapshotDir, id)
	head, rest, err := openHead(dir)
	if err != nil {
		return
	}
	defer func() { _ = rest.Close() }() // it was only read

	sum := newSum()
	_, _ = sum.Write(head) // a hash never fails
	sums := stateSums{Head: sum.Sum32()}
	if _, err := io.Copy(sum, rest); err != nil {
		return
	}
	sums.Whole = sum.Sum32()

	encoded, _ := binary.Append(nil, binary.BigEndian, sums) // it fails only for a type without a fixed size
	_ = os.WriteFile(filepath.Join(dir, sumsFile), encoded, 0o600)
}

func readSums(dir string) (sums stateSums, err error) {
	saved, err := os.ReadFile(filepath.Join(dir, sumsFile))
	if err == nil {
		_, err = binary.Decode(saved, binary.BigEndian, &sums)
	}
	return sums, err
}

// summedFile is the rest of a file. It ends with io.EOF only if the sum is right.
type summedFile struct {
	file *os.File
	sum  hash.Hash32 // of all that was read
	want uint32
}

func (f summedFile) Read(b []byte) (int, error) {
	n, err := f.file.Read(b)
	_, _ = f.sum.Write(b[:n]) // a hash never fails
	if errors.Is(err, io.EOF) && f.sum.Sum32() != f.want {
		return n, errWrongSum
	}
	return n, err
}

func (f summedFile) Close() error { return f.file.Close() }

// newestSnapshot is a snapshot of which only the beginning is verified.
type newestSnapshot struct {
	meta     *raft.SnapshotMeta
	verified []byte     // the head without the digest of meta
	rest     summedFile // the caller closes it
}

// newestMeta describes the snapshot with whose index and members Raft would start. It returns nil if that is not the newest on the disk.
func (s *snapshots) newestMeta() *raft.SnapshotMeta {
	listed, err := s.SnapshotStore.List()
	if err != nil || len(listed) == 0 {
		return nil
	}
	if names, err := s.names(); err != nil || slices.Index(names, listed[0].ID) != 0 {
		return nil
	}
	return listed[0]
}

func (s *snapshots) openNewest() (newestSnapshot, error) {
	m := s.newestMeta()
	if m == nil {
		return newestSnapshot{}, errNoHead
	}

	dir := filepath.Join(s.dir, snapshotDir, m.ID)
	saved, err := readSums(dir)
	if err != nil {
		return newestSnapshot{}, err
	}
	head, rest, err := openHead(dir)
	if err != nil {
		return newestSnapshot{}, err
	}

	sum := newSum()
	_, _ = sum.Write(head) // a hash never fails
	ofMeta := metaDigest(m.Index, m.Term, m.ConfigurationIndex, m.Configuration)
	verified, metaIsWhole := bytes.CutPrefix(head, ofMeta[:])
	if !metaIsWhole || sum.Sum32() != saved.Head {
		return newestSnapshot{}, errors.Join(errNoHead, rest.Close())
	}
	return newestSnapshot{meta: m, verified: verified, rest: summedFile{file: rest, sum: sum, want: saved.Whole}}, nil
}

// reopen returns the machine's part of the snapshot. The collector closes that file, because the machine may outlive its store.
func (n newestSnapshot) reopen() (*io.SectionReader, error) {
	file, err := os.Open(n.rest.file.Name())
	if err != nil {
		return nil, err
	}
	return io.NewSectionReader(file, manifest.DigestSize+indexSize, math.MaxInt64), nil
}

// restoreNewest gives the newest snapshot to a new machine, and returns its description. It returns nil if it has not.
// brief is Config.ShortLived.
func (s *snapshots) restoreNewest(f *fsm, brief bool) *raft.SnapshotMeta {
	newest, err := s.openNewest()
	if err != nil {
		return nil
	}
	defer func() { _ = newest.rest.Close() }() // it was only read

	whole := io.NopCloser(io.MultiReader(bytes.NewReader(newest.verified), newest.rest))
	if brief {
		setAside := func(why error) { s.setAside(newest.meta.ID, why) }
		whole = machine.OwnSnapshot{ReadCloser: whole, Reopen: newest.reopen, SetAside: setAside}
	}
	if f.Restore(whole) != nil {
		return nil
	}
	return newest.meta
}
