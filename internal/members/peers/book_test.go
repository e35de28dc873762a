package peers

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/datadir/datadirtest"
)

func TestBookGreaterEpochWinsAndSurvives(t *testing.T) {
	path := filepath.Join(t.TempDir(), "peers.json")
	b := OpenBook(path, slog.New(slog.DiscardHandler))
	b.Learn(cluster.Member{ID: "n-1", Address: "a:1", Epoch: 2}, cluster.Member{ID: "n-2", Address: "b:1", Epoch: 1})
	b.Learn(cluster.Member{ID: "n-1", Address: "old:1", Epoch: 1}, cluster.Member{ID: "n-2", Address: "c:1", Epoch: 2}, cluster.Member{ID: "n-3"})
	check := func(b *Book) {
		t.Helper()
		for id, want := range map[cluster.NodeID]string{"n-1": "a:1", "n-2": "c:1"} {
			if got, ok := b.Address(id); !ok || got != want {
				t.Errorf("%s is at %q, want %q", id, got, want)
			}
		}
		if _, ok := b.Address("n-3"); ok {
			t.Error("an empty address was learned")
		}
	}
	check(b)
	check(OpenBook(path, slog.New(slog.DiscardHandler)))
	b.Keep(func(id cluster.NodeID) bool { return id == "n-1" })
	if _, ok := OpenBook(path, slog.New(slog.DiscardHandler)).Address("n-2"); ok {
		t.Error("a removed member is still in the book")
	}
	if err := os.WriteFile(path, []byte("{half"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := OpenBook(path, slog.New(slog.DiscardHandler)).Members(); len(got) != 0 {
		t.Errorf("a damaged book gave %v", got)
	}
}

// The book tries an address from another member only if the member's own address fails. It drops
// the address if that fails, too.
func TestBookHearsay(t *testing.T) {
	b := OpenBook(filepath.Join(t.TempDir(), "peers.json"), slog.New(slog.DiscardHandler))
	at := func(want string) {
		t.Helper()
		if got, _ := b.Address("n-1"); got != want {
			t.Errorf("at %q, want %q", got, want)
		}
	}
	lie := cluster.Member{ID: "n-1", Name: "x", Address: "evil:1", Epoch: 1<<64 - 1}
	b.Learn(cluster.Member{ID: "n-1", Name: "gw1", Address: "own:1", Epoch: 3})
	b.hear(lie, false, false)
	at("own:1")
	b.Failed("n-1", "own:1")
	at("evil:1")
	b.Failed("n-1", "evil:1")
	at("own:1")
	b.hear(cluster.Member{ID: "n-1", Address: "old:1", Epoch: 2}, true, false)
	at("own:1")
	b.hear(cluster.Member{ID: "n-1", Address: "new:1", Epoch: 4}, true, false) // it is silent
	at("new:1")
	b.hear(lie, true, false)
	at("new:1") // new:1 is tried first
	b.Found("n-1", "new:1")
	at("new:1")
	b.Failed("n-1", "new:1")
	at("new:1")
	b.Learn(cluster.Member{ID: "n-1", Name: "gw1", Address: "newer:1", Epoch: 4}) // by itself
	at("newer:1")
	b.hear(cluster.Member{ID: "n-2", Address: "x:1", Epoch: 1}, true, false)
	if _, ok := b.Address("n-2"); ok {
		t.Error("a stranger is in the book of a node that knows the members")
	}
	for i := range 2 * maxBook {
		b.entries[cluster.NodeID(fmt.Sprint(i))] = bookEntry{Address: "x:1"} // without a write each
		b.hear(cluster.Member{ID: cluster.NodeID(fmt.Sprint("s-", i)), Address: "x:1", Epoch: 1 << 63}, true, i > maxBook)
	}
	if _, ok := b.Address(cluster.NodeID(fmt.Sprint("s-", 2*maxBook-1))); ok {
		t.Error("the book grows without end")
	}
	again := OpenBook(b.path, slog.New(slog.DiscardHandler))
	if got, _ := again.Address("n-1"); got != "newer:1" || again.entries["n-1"].Name != "gw1" {
		t.Errorf("cached: %+v", again.entries["n-1"])
	}
}

// A damaged book yields the right address or none.
func TestDamagedBookIsLearnedAnew(t *testing.T) {
	path := filepath.Join(t.TempDir(), "peers.json")
	OpenBook(path, slog.New(slog.DiscardHandler)).Learn(cluster.Member{ID: "n-1", Name: "gw1", Address: "10.0.0.1:7946", Epoch: 2})
	datadirtest.EachDamage(t, path, func(what string, at int) {
		for _, m := range OpenBook(path, slog.New(slog.DiscardHandler)).Members() {
			if m.ID != "n-1" || m.Address != "10.0.0.1:7946" || m.Epoch != 2 {
				t.Fatalf("%s at %d: read %+v", what, at, m)
			}
		}
	})
}
