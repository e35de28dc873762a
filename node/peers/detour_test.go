package peers

import (
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

func TestASeedReplacesOnlyAnAddressThatFails(t *testing.T) {
	b := OpenBook(filepath.Join(t.TempDir(), "peers.json"), slog.New(slog.DiscardHandler))
	expect := func(want string, failures bool) {
		t.Helper()
		if got, _ := b.Address("n"); got != want || b.hasFailures() != failures {
			t.Errorf("address %s, failures %v; want %s, %v", got, b.hasFailures(), want, failures)
		}
	}
	b.Learn(cluster.Member{ID: "n", Address: "own:1", Epoch: 1})
	b.detour("n", "seed:1")
	expect("own:1", false)
	b.Failed("n", "own:1")
	b.detour("n", "seed:1")
	b.Found("n", "seed:1")
	expect("seed:1", false)
	b.Failed("n", "seed:1")
	expect("own:1", true)
	b.detour("n", "seed:1")
	b.Learn(cluster.Member{ID: "n", Address: "new:1", Epoch: 2})
	expect("new:1", false)
}
