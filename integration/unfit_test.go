package integration

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestWaitFailsForAFileThatCannotBeReplicated(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1).nodes[0]
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write(t, a.tree, "fine.xml", "fine\n")
	check(syscall.Mkfifo(filepath.Join(a.tree, "pipe"), 0o644))
	check(os.Symlink("/etc/hostname", filepath.Join(a.tree, "outside")))
	a.must("wait")

	for name, create := range map[string]func(){
		"deep": func() { write(t, a.tree, "deep"+strings.Repeat("/d", manifest.MaxDepth), "text") },
		"huge": func() {
			sparse := filepath.Join(filepath.Dir(a.tree), "sparse")
			check(os.WriteFile(sparse, nil, 0o644))
			check(os.Truncate(sparse, manifest.MaxSize+1))
			check(os.Rename(sparse, filepath.Join(a.tree, "huge")))
		},
	} {
		create()
		if got := a.ask("wait"); got.code != 1 || !strings.Contains(got.stderr, name) || !strings.Contains(got.stderr, "cannot be replicated") {
			t.Errorf("%s: exit code %d: %s", name, got.code, got.stderr)
		}
		a.must("wait", "fine.xml")

		check(os.RemoveAll(filepath.Join(a.tree, name)))
		a.must("wait")
	}
}
