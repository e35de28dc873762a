package peers

import (
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

func TestASeedReplacesOnlyAnAddressThatFails(t *testing.T) {
	b := OpenBook(filepath.Join(t.TempDir(), "peers.json"), slog.New(slog.DiscardHandler))
	expect := func(want string, lacks bool) {
		t.Helper()
		if got, _ := b.Address("n"); got != want || b.lacksDetour() != lacks {
			t.Errorf("address %s, lacks %v; want %s, %v", got, b.lacksDetour(), want, lacks)
		}
	}
	b.Learn(cluster.Member{ID: "n", Address: "own:1", Epoch: 1})
	b.foundAtSeed("n", "seed:1")
	expect("own:1", false)
	b.Failed("n", "own:1")
	b.Found("n", "seed:1")
	expect("seed:1", false)
	b.Failed("n", "seed:1")
	expect("own:1", true)
	b.foundAtSeed("n", "seed:1")
	b.Learn(cluster.Member{ID: "n", Address: "new:1", Epoch: 2})
	expect("new:1", false)
}
