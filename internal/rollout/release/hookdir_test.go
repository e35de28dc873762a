package release

import (
	"os"
	"path/filepath"
	"testing"
)

// A tree that cannot be entered stands for one whose mount hangs.
func TestOnlyTheProbeOfAURLRunsOutsideTheTree(t *testing.T) {
	program := filepath.Join(t.TempDir(), "gatesync")
	if err := os.Symlink("/bin/true", program); err != nil {
		t.Fatal(err)
	}
	start := hookStarter(Config{Path: filepath.Join(t.TempDir(), "gone")})

	for probe, wantRuns := range map[string]bool{"http": true, "pid": false} {
		if _, err := start(t.Context(), []string{program, "probe", probe, "x"}, &tail{}); (err == nil) != wantRuns {
			t.Errorf("probe %s: %v", probe, err)
		}
	}
}
