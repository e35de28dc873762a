package node

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/node/offline"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// A data directory whose log has the format of a newer version is refused, before anything but the
// lock is changed.
func TestPromise_OwnTree_DowngradeIsRefusedAtTheStart(t *testing.T) {
	t.Parallel()
	g := newGateway(t, "gw1")
	if _, err := offline.Init(t.Context(), g.cfg); err != nil {
		t.Fatal(err)
	}
	n, err := Open(g.cfg, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.log.Barrier(t.Context()); err != nil { // until it leads
		t.Fatal(err)
	}
	_, _, err = n.log.ApplyLocal(t.Context(), &pb.Command{Format: machine.MaxFormat + 1, Do: &pb.Command_Noop{Noop: &pb.Noop{}}})
	if err := errors.Join(err, n.Close()); err != nil {
		t.Fatal(err)
	}
	before := contents(t, g.cfg.DataDir, g.cfg.Trees[0].Path)
	_, err = Open(g.cfg, Options{})
	var newer *machine.NewerError
	if !errors.As(err, &newer) || !strings.Contains(err.Error(), "install the version") {
		t.Fatalf("opened: %v", err)
	}
	delete(before, filepath.Join(g.cfg.DataDir, "lock"))
	after := contents(t, g.cfg.DataDir, g.cfg.Trees[0].Path)
	delete(after, filepath.Join(g.cfg.DataDir, "lock"))
	for path, want := range before {
		if after[path] != want {
			t.Errorf("%s was changed", path)
		}
		delete(after, path)
	}
	for path := range after {
		t.Errorf("%s was made", path)
	}
}

// The log and the blob store are opened at the same time, but not if the store is a newer version's.
func TestANewerBlobStoreIsRefusedBeforeTheLogIsOpened(t *testing.T) {
	t.Parallel()
	g := newGateway(t, "gw1")
	if _, err := offline.Init(t.Context(), g.cfg); err != nil {
		t.Fatal(err)
	}
	dir := datadir.Dir(g.cfg.DataDir)
	if err := os.WriteFile(filepath.Join(dir.Blobs(), "format"), []byte("99\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	before := contents(t, dir.Raft())
	if _, err := Open(g.cfg, Options{}); !errors.As(err, new(*blob.FormatError)) {
		t.Fatalf("opened: %v", err)
	}
	if !maps.Equal(contents(t, dir.Raft()), before) {
		t.Error("the log was changed")
	}
}
