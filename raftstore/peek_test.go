package raftstore

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// pemOf returns a PEM block in a certificate's place, and the fingerprint of it.
func pemOf(name string) (cert []byte, fingerprint string) {
	sum := sha256.Sum256([]byte(name))
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte(name)}), hex.EncodeToString(sum[:])
}

// replaceCA returns the three commands that replace the CA old by next.
func replaceCA(old, next string) []*pb.Command {
	_, oldPrint := pemOf(old)
	cert, print := pemOf(next)
	return []*pb.Command{
		{Format: machine.Format, Do: &pb.Command_PutAuthority{PutAuthority: &pb.PutAuthority{Authority: &pb.Authority{CertPem: cert, KeyPem: []byte("key of " + next)}}}},
		{Format: machine.Format, Do: &pb.Command_UseAuthority{UseAuthority: &pb.UseAuthority{Fingerprint: print}}},
		{Format: machine.Format, Do: &pb.Command_DropAuthority{DropAuthority: &pb.DropAuthority{Fingerprint: oldPrint}}},
	}
}

// The CA was replaced twice. The newest snapshot has both replacements, or the first one only, and
// the log may still have their entries. Peek returns the newest CA, and never one that was dropped.
func TestPeekBeginsAtTheNewestSnapshot(t *testing.T) {
	t.Parallel()
	first, _ := pemOf("a")
	newest, _ := pemOf("c")
	commands := []*pb.Command{
		{Format: machine.Format, Do: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{ClusterId: "c-1", CaCertPem: first, CaKeyPem: []byte("key of a")}}},
	}
	commands = append(commands, replaceCA("a", "b")...)
	for range 5 {
		commands = append(commands, machine.NewNoop())
	}
	commands = append(commands, replaceCA("b", "c")...)
	for what, log := range map[string]struct {
		snapshots []uint64
		trimmed   uint64
	}{
		"all entries are left":   {snapshots: []uint64{12}},
		"no entries are left":    {snapshots: []uint64{9, 12}, trimmed: 12}, // as text, 9 is behind 12
		"the second replacement": {snapshots: []uint64{9}, trimmed: 9},
	} {
		t.Run(what, func(t *testing.T) {
			dir, m := t.TempDir(), machine.NewMachine()
			d, err := openDisk(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = d.Close() }()
			for i, cmd := range commands {
				if err := machine.OutcomeErr(m.Apply(cmd)); err != nil {
					t.Fatal(err)
				}
				data, err := proto.Marshal(cmd)
				if err != nil {
					t.Fatal(err)
				}
				index := uint64(i) + 1
				if err := d.StoreLog(&raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: data}); err != nil {
					t.Fatal(err)
				}
				if slices.Contains(log.snapshots, index) {
					putSnapshot(t, dir, index, m.Freeze())
				}
			}
			if err := errors.Join(d.DeleteRange(1, log.trimmed), d.Close()); err != nil {
				t.Fatal(err)
			}
			p, err := Peek(dir)
			if err != nil {
				t.Fatal(err)
			}
			if got := p.Authorities; !bytes.Equal(got.Signing.Cert, newest) || got.Also != nil {
				t.Errorf("peek says that %.80s signs", got.Signing.Cert)
			}
		})
	}
}

// putSnapshot writes a snapshot into the directory of a log.
func putSnapshot(t *testing.T, dir string, index uint64, state io.WriterTo) {
	t.Helper()
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, keepSnapshots, newRaftLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		t.Fatal(err)
	}
	kept := &snapshots{SnapshotStore: files, dir: dir, logger: slog.New(slog.DiscardHandler), made: func(uint64) error { return nil }}
	_, encoder := raft.NewInmemTransport("n-1")
	sink, err := kept.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 1, encoder)
	if err != nil {
		t.Fatal(err)
	}
	if err := (&fsmSnapshot{index: index, frozen: state}).Persist(sink); err != nil {
		t.Fatal(err)
	}
}
