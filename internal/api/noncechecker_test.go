package api

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestSights(t *testing.T) {
	root := t.TempDir()
	const there, elsewhere = "doctor-0123456789abcdef", "doctor-ffffffffffffffff"
	if err := os.MkdirAll(filepath.Join(root, ".gatesync", there), 0o755); err != nil {
		t.Fatal(err)
	}
	s, trees := new(nonceChecker), []config.Tree{{Name: "server", Path: root}, {Name: "gone", Path: filepath.Join(root, "gone")}}
	for _, c := range []struct {
		tree, nonce string
		has, sees   bool
		err         string
	}{
		{"server", there, true, true, ""},
		{"server", elsewhere, true, false, ""},
		{"server", "../" + there, true, false, "does not know such a name"},
		{"server", "marker.json", true, false, "does not know such a name"},
		{"gone", there, true, false, ""},
		{"unknown", there, false, false, ""},
	} {
		res := s.ask(t.Context(), trees, &pb.SeesRequest{Tree: c.tree, Nonce: c.nonce})
		if res.GetHas() != c.has || res.GetSees() != c.sees || !strings.Contains(res.GetError(), c.err) || c.err == "" && res.GetError() != "" {
			t.Errorf("%s %s: %v", c.tree, c.nonce, res)
		}
	}
}

// If a directory hangs, the caller waits until its deadline, and one goroutine of the daemon waits
// on. Later callers get an error at once.
func TestSightsOfAHungDirectory(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "tree")
	if err := unix.Mkfifo(fifo, 0o644); err != nil {
		t.Fatal(err)
	}
	s, trees := new(nonceChecker), []config.Tree{{Name: "server", Path: fifo}}
	req := &pb.SeesRequest{Tree: "server", Nonce: "doctor-0123456789abcdef"}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if res := s.ask(ctx, trees, req); !strings.Contains(res.GetError(), "does not answer") {
		t.Errorf("%v", res)
	}
	if res := s.ask(t.Context(), trees, req); !strings.Contains(res.GetError(), "still hangs") {
		t.Errorf("%v", res)
	}
	w, err := os.OpenFile(fifo, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Remove(fifo), w.Close()); err != nil {
		t.Fatal(err)
	}
	for s.ask(t.Context(), trees, req).GetError() != "" { // until the first look has ended
		if err := await.For(t.Context(), time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
}
