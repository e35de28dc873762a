package checkout

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestALargeCopyIsAuditedOnlyAfterAWrite(t *testing.T) {
	file := manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: 1, Digest: manifest.DigestOf([]byte("a"))}
	entries := map[manifest.Path]manifest.Entry{}
	for i := range minWatchedEntries {
		entries[manifest.Path(fmt.Sprint(i))] = file
	}
	c, err := OpenCopy(filepath.Join(t.TempDir(), "check", "copy"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	update := func() {
		t.Helper()
		if err := c.Update(manifestOf(entries), nil, stored("a")); err != nil {
			t.Fatal(err)
		}
	}
	update()
	entries["new"], entries["new/file"] = manifest.Entry{Kind: manifest.Dir, Mode: 0o755}, file
	update()
	for _, name := range []string{"1", "new/file"} {
		// A machine may have no inotify instance left.
		if is, err := c.audit(); err != nil || (is == c.has) != c.watch.open {
			t.Errorf("an untouched copy was audited: %v", err)
		}
		if err := os.WriteFile(filepath.Join(c.Path(), name), []byte("b"), 0o644); err != nil {
			t.Fatal(err)
		}
		update()
		if text, err := os.ReadFile(filepath.Join(c.Path(), name)); string(text) != "a" {
			t.Errorf("%s is %q: %v", name, text, err)
		}
	}
}
