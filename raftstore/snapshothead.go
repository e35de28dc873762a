package raftstore

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/internal/policy/logformat"
	"github.com/gatesync/gatesync/manifest"
)

// This file lets a start read its snapshot only once, because a node that runs from cron starts all the time.
// Raft's checksum takes a pass of its own. A digest of the snapshot's head makes it needless:
// Peek reads only the head, and the machine verifies the digest of all that follows.
// Whatever goes wrong here, the start goes on with Raft's checksum.

const (
	// stateFile is the content of a snapshot, as hashicorp/raft names it. digestFile lies beside it, and has the digest of its head.
	stateFile  = "state.bin"
	digestFile = "head.digest"
	// headSize is enough for the index and the header of the machine's snapshot.
	headSize = 64 << 10
	// indexSize is the length of the index with which an fsmSnapshot begins.
	indexSize = 8
)

var errNoHead = errors.New("the head of the snapshot cannot be verified")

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

// vouchFor saves the digest of a snapshot that is known to be whole. If that file is lost or torn, a start only takes longer.
func (s *snapshots) vouchFor(id string) {
	dir := filepath.Join(s.dir, snapshotDir, id)
	head, rest, err := openHead(dir)
	if err != nil {
		return
	}

	digest := manifest.DigestOf(head)
	_ = errors.Join(rest.Close(), os.WriteFile(filepath.Join(dir, digestFile), digest[:], 0o600))
}

// newestSnapshot is a snapshot of which only the beginning is verified.
type newestSnapshot struct {
	meta     *raft.SnapshotMeta
	verified []byte   // the head without the digest of meta
	rest     *os.File // the caller closes it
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
	saved, err := os.ReadFile(filepath.Join(dir, digestFile))
	if err != nil {
		return newestSnapshot{}, err
	}
	head, rest, err := openHead(dir)
	if err != nil {
		return newestSnapshot{}, err
	}

	ofHead := manifest.DigestOf(head)
	ofMeta := metaDigest(m.Index, m.Term, m.ConfigurationIndex, m.Configuration)
	verified, metaIsWhole := bytes.CutPrefix(head, ofMeta[:])
	if !metaIsWhole || !bytes.Equal(ofHead[:], saved) {
		return newestSnapshot{}, errors.Join(errNoHead, rest.Close())
	}
	return newestSnapshot{meta: m, verified: verified, rest: rest}, nil
}

// reopen returns the machine's part of the snapshot. The collector closes that file, because the machine may outlive its store.
func (n newestSnapshot) reopen() (*io.SectionReader, error) {
	file, err := os.Open(n.rest.Name())
	if err != nil {
		return nil, err
	}
	return io.NewSectionReader(file, manifest.DigestSize+indexSize, math.MaxInt64), nil
}

// restoreNewest gives the newest snapshot to a new machine, and returns its description. It returns nil if it has not.
// brief is Config.Brief.
func (s *snapshots) restoreNewest(f *fsm, brief bool) *raft.SnapshotMeta {
	newest, err := s.openNewest()
	if err != nil {
		return nil
	}
	defer func() { _ = newest.rest.Close() }() // it was only read

	whole := io.NopCloser(io.MultiReader(bytes.NewReader(newest.verified), newest.rest))
	if brief {
		whole = logformat.OwnSnapshot{ReadCloser: whole, Reopen: newest.reopen}
	}
	if f.Restore(whole) != nil {
		return nil
	}
	return newest.meta
}
