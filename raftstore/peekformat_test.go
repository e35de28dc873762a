package raftstore

import (
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	gproto "google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/internal/store/records"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// A log with the format of a newer version is refused and not changed, whether an entry or a
// snapshot says so.
func TestPeekRefusesANewerLogAndChangesNothing(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	s := c.found(1)[0]
	c.close(s)
	dir := c.config("n-1").Dir
	if p, err := Peek(dir); err != nil || p.Format != machine.Format {
		t.Fatalf("%+v, %v", p, err)
	}
	if p, err := Peek(filepath.Join(dir, "none")); err != nil || p.Format != machine.Format {
		t.Fatalf("a missing directory: %+v, %v", p, err)
	}
	disk, err := openDisk(dir)
	if err != nil {
		t.Fatal(err)
	}
	last, err := disk.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	store := func(cmd *pb.Command) {
		t.Helper()
		last++
		entry, err := gproto.Marshal(cmd)
		if err != nil {
			t.Fatal(err)
		}
		if err := disk.StoreLog(&raft.Log{Index: last, Term: 9, Type: raft.LogCommand, Data: entry, AppendedAt: time.Now()}); err != nil {
			t.Fatal(err)
		}
	}
	// The machine has refused this raise, so the node can still read the log.
	store(raiseFormat(machine.MaxFormat + 1))
	if err := disk.Close(); err != nil {
		t.Fatal(err)
	}
	if p, err := Peek(dir); err != nil || p.Format != machine.Format {
		t.Fatalf("after a refused raise: %+v, %v", p, err)
	}
	if disk, err = openDisk(dir); err != nil {
		t.Fatal(err)
	}
	store(&pb.Command{Format: machine.MaxFormat + 1, Do: &pb.Command_Noop{Noop: &pb.Noop{}}})
	if err := disk.Close(); err != nil {
		t.Fatal(err)
	}
	before := sums(t, dir)
	var newer *machine.NewerError
	if _, err := Peek(dir); !errors.As(err, &newer) || newer.Format != machine.MaxFormat+1 {
		t.Fatalf("the log: %v", err)
	}
	if after := sums(t, dir); after != before {
		t.Fatalf("looking has changed %s into %s", before, after)
	}

	// The same with a snapshot.
	other := t.TempDir()
	putSnapshot(t, other, 9, newerSnapshot{})
	if _, err := Peek(other); !errors.As(err, &newer) {
		t.Fatalf("the snapshot: %v", err)
	}
}

// newerSnapshot is a snapshot that a newer version has written.
type newerSnapshot struct{}

func (newerSnapshot) WriteTo(out io.Writer) (int64, error) {
	w := records.NewWriter(out, 1<<10)
	_ = w.Put(&pb.SnapshotRecord{Of: &pb.SnapshotRecord_Header{Header: &pb.SnapshotHeader{Format: machine.MaxFormat + 1}}})
	n, digest := w.Sum()
	_ = w.Put(&pb.SnapshotRecord{Of: &pb.SnapshotRecord_Trailer{Trailer: &pb.SnapshotTrailer{Records: n, Digest: digest[:]}}})
	return w.Finish()
}

// sums describes all files of a directory.
func sums(t *testing.T, dir string) (out string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		sum := sha256.Sum256(b)
		out += path + " " + string(sum[:4]) + "\n"
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// If the format is raised too far while Raft runs, the store reports that it is outdated. It
// applies no further entries.
func TestStoreTellsThatItIsOutdated(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	s := c.found(1)[0]
	c.leader([]*Store{s})
	m := member("n-1")
	m.Format, m.Epoch = machine.MaxFormat+1, m.Epoch+1
	c.do(s, &pb.Command{Do: &pb.Command_PutMember{PutMember: &pb.PutMember{Member: machine.FromMember(m)}}})
	if _, err := s.Do(c.ctx(), raiseFormat(machine.MaxFormat+1)); err != nil {
		t.Fatal(err)
	}
	select {
	case n := <-s.Outdated():
		if n != machine.MaxFormat+1 {
			t.Fatalf("told of format %d", n)
		}
	case <-c.ctx().Done():
		t.Fatal("not told")
	}
	reached := s.fsm.applied.Load()
	if out, err := s.Do(c.ctx(), machine.NewNoop()); err != nil || out.GetCode() != uint32(machine.CodeFormat) || s.fsm.applied.Load() != reached {
		t.Fatalf("%v, %v, applied %d after %d", out, err, s.fsm.applied.Load(), reached)
	}
	c.close(s)
	var newer *machine.NewerError
	if _, err := Replay(c.config("n-1").Dir, 0, 0, nil); !errors.As(err, &newer) { // for recover
		t.Fatalf("replayed: %v", err)
	}
}

// Peek finds the removed members before the log is open, from the snapshot and from the entries
// behind it.
func TestPeekKnowsWhoWasRemoved(t *testing.T) {
	t.Parallel()
	m := machineAfter(t, putMember("n-1", machine.MaxFormat), putMember("n-2", machine.MaxFormat), removeMember("n-2"))
	dir := t.TempDir()
	putSnapshot(t, dir, 9, m.Freeze())
	disk, err := openDisk(dir)
	if err != nil {
		t.Fatal(err)
	}
	entry, err := gproto.Marshal(removeMember("n-3"))
	if err == nil {
		err = disk.StoreLog(&raft.Log{Index: 10, Term: 9, Type: raft.LogCommand, Data: entry})
	}
	if err = errors.Join(err, disk.Close()); err != nil {
		t.Fatal(err)
	}
	p, err := Peek(dir)
	if err != nil || !p.Removed["n-2"] || !p.Removed["n-3"] || p.Removed["n-1"] {
		t.Errorf("%v, %v", p.Removed, err)
	}
}
