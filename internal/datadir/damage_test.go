package datadir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/datadir/datadirtest"
	"github.com/gatesync/gatesync/transport"
)

// A damaged node.json is read as it was written, or refused with advice what to do.
func TestDamagedNodeFileIsNobody(t *testing.T) {
	d := Dir(t.TempDir())
	want := NodeFile{Format: nodeFileFormat, Node: "n-1", Name: "gw1", Cluster: "c-1", Address: "10.0.0.1:7946", Epoch: 3, Trees: []TreeFile{{Name: "server", ID: "t-1", Generation: 1}}}
	if err := d.WriteNode(want); err != nil {
		t.Fatal(err)
	}
	refused := 0
	datadirtest.EachDamage(t, d.NodePath(), func(what string, at int) {
		got, err := d.ReadNode()
		switch {
		case err == nil && reflect.DeepEqual(got, want):
		case err != nil && strings.Contains(err.Error(), d.NodePath()) && strings.Contains(err.Error(), "--again"):
			refused++
		default:
			t.Fatalf("%s at %d: %+v, %v", what, at, got, err)
		}
	})
	if refused == 0 {
		t.Error("no damage was noticed")
	}
}

// A damaged certificate or key either loads with the right CA, or is refused with an error that
// names its directory.
func TestDamagedIdentityIsRefused(t *testing.T) {
	caPEM, caKey, err := transport.NewCA("c-1")
	if err != nil {
		t.Fatal(err)
	}
	key, err := transport.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	csr, err := transport.NewCSR(key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := (transport.CA{ClusterID: "c-1", Cert: caPEM, Key: caKey}).Sign(csr, "n-1", "gw1", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	files := Dir(t.TempDir()).TLS()
	if err := transport.WriteIdentity(files, caPEM, cert, key); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{files.CA, files.Cert, files.Key} {
		datadirtest.EachDamage(t, file, func(what string, at int) {
			id, err := transport.LoadIdentity(files)
			if err != nil && !strings.Contains(err.Error(), filepath.Dir(file)) {
				t.Fatalf("%s %s at %d: %v", file, what, at, err)
			}
			if err == nil && !bytes.Equal(id.IssuerPEM(), caPEM) {
				t.Fatalf("%s %s at %d: another CA", file, what, at)
			}
		})
	}
}

// After Retire, a new node can be made in the data directory. The old files are kept.
func TestRetireLeavesNobody(t *testing.T) {
	d := Dir(t.TempDir())
	if err := errors.Join(d.WriteNode(NodeFile{Node: "n-1"}), os.Mkdir(d.Raft(), 0o700)); err != nil {
		t.Fatal(err)
	}
	for range 2 { // as after an interruption
		if err := d.Retire(time.Now()); err != nil {
			t.Fatal(err)
		}
		if err := d.vacant(); err != nil {
			t.Errorf("the former node is still there: %v", err)
		}
	}
	kept, err := filepath.Glob(d.Path("*.old-*"))
	if err != nil || len(kept) != 2 {
		t.Errorf("kept %q %v", kept, err)
	}
}
