package peers

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// FuzzBook checks that no file of addresses stops a node from starting, and that each member in the
// book has an address.
func FuzzBook(f *testing.F) {
	for _, s := range []string{
		`{"n-0123456789abcdef":{"name":"gw1","address":"h:1","epoch":3}}`, "", "{", "null", "[]",
		`{"":{"address":"h:1"}}`, `{"n-1":null}`, `{"n-1":{"epoch":-1}}`,
	} {
		f.Add([]byte(s))
	}
	path := filepath.Join(f.TempDir(), "peers.json")
	f.Fuzz(func(t *testing.T, b []byte) {
		if err := writeRaw(path, b); err != nil {
			t.Fatal(err)
		}
		book := OpenBook(path, slog.New(slog.DiscardHandler))
		for _, m := range book.Members() {
			if got, ok := book.Address(m.ID); !ok || got == "" {
				t.Errorf("%q of %q: %q", m.ID, b, got)
			}
		}
	})
}

// FuzzSeen checks that no seen.json stops a node from starting.
func FuzzSeen(f *testing.F) {
	for _, s := range []string{`{"time":"2026-01-01T00:00:00Z","revision":3,"members":{"n-1":{"run":{}}}}`, "", "{", "null", `{"members":{"":null}}`, `{"revision":-1}`} {
		f.Add([]byte(s))
	}
	path := filepath.Join(f.TempDir(), "seen.json")
	f.Fuzz(func(t *testing.T, b []byte) {
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		s := OpenSeen(path, slog.New(slog.DiscardHandler))
		if runs := s.Runs(); len(runs) > len(s.Last.Members) {
			t.Errorf("%d runs of %d members", len(runs), len(s.Last.Members))
		}
	})
}

// FuzzHello checks that a greeting adds only members to the book, and that a member cannot change
// the address of another one.
func FuzzHello(f *testing.F) {
	add := func(m *pb.HelloRequest) {
		b, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	add(&pb.HelloRequest{
		Members: []*pb.Member{{Id: "n-b", Name: "b", Address: "b:1", AddressEpoch: 2}, {Id: "n-c", Name: "c", Address: "evil:1", AddressEpoch: 1<<64 - 1}},
		State:   &pb.NodeState{Id: "n-b", Trees: []*pb.TreeState{nil, {Name: "server"}}},
	})
	add(&pb.HelloRequest{Members: []*pb.Member{nil, {Id: "n-x", Address: "x:1"}, {Address: "y:1"}}})
	path := filepath.Join(f.TempDir(), "peers.json")
	f.Fuzz(func(t *testing.T, b []byte) {
		req := new(pb.HelloRequest)
		if proto.Unmarshal(b, req) != nil {
			return
		}
		p := New(Config{Self: "n-a", Book: OpenBook(path+".none", slog.New(slog.DiscardHandler))})
		p.cfg.Book.path = path
		known := []cluster.Member{{ID: "n-a", Address: "a:1", Epoch: 1}, {ID: "n-b", Address: "b:1", Epoch: 1}, {ID: "n-c", Address: "c:1", Epoch: 1}}
		p.cfg.Book.Learn(known...)
		p.heard["n-c"] = &Heard{At: time.Now()}
		_ = p.Hear("n-b", req.GetState(), req.GetMembers())
		for _, m := range p.cfg.Book.Members() {
			if m.ID != "n-a" && m.ID != "n-b" && m.ID != "n-c" {
				t.Errorf("the book holds %+v", m)
			}
		}
		for _, id := range []cluster.NodeID{"n-a", "n-c"} {
			if at, _ := p.cfg.Book.Address(id); at != known[0].Address && at != known[2].Address {
				t.Errorf("%s was moved to %q by n-b", id, at)
			}
		}
		for id := range p.heard {
			if id != "n-b" && id != "n-c" {
				t.Errorf("heard of %q from n-b", id)
			}
		}
	})
}

// writeRaw writes a small file. JSON gets its digest.
func writeRaw(file string, b []byte) error {
	if json.Valid(b) {
		return datadir.WriteJSON(file, json.RawMessage(b))
	}
	return os.WriteFile(file, b, 0o600)
}
