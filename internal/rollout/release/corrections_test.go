package release

import (
	"os"
	"path/filepath"
	"testing"
)

// The directory has the time of the correction, so it must not stand in for a copy that is still on its way.
func TestACopyHasArrivedOnlyIfItIsOnTheDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "shop_1.0.1.car"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	g := New(Config{Tree: tree, Log: newLog(), Path: dir})

	if at, mayExist := g.arrivalOf("shop_1.0.0.car"); mayExist {
		t.Errorf("a missing file has arrived at %s", at)
	}
	if at, mayExist := g.arrivalOf("shop_1.0.1.car"); !mayExist || at.IsZero() {
		t.Errorf("a present file may exist: %t, since %s", mayExist, at)
	}
}
