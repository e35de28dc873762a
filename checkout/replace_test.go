package checkout

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestCopyRenamesMovedFiles(t *testing.T) {
	type tree = map[manifest.Path]manifest.Entry
	c, err := OpenCopy(filepath.Join(t.TempDir(), "check", "site"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	one, two := file("one", 0o600), file("two", 0o600)
	for _, step := range []struct {
		name, spoiled string
		tree          tree
		readable      []string
	}{
		{"first", "", tree{"d": folder, "d/a": one, "d/b": one, "d/s": folder, "d/s/c": two}, []string{"one", "two"}},
		{"renamed folder", "", tree{"e": folder, "e/a": one, "e/b": one, "e/s": folder, "e/s/c": two}, nil},
		{"a check has written", "e/s/c", tree{"d": folder, "d/a": one, "d/c": two}, []string{"two"}},
		{"a file replaces its folder", "", tree{"d": one, "x": two}, []string{"one", "two"}},
		{"exchanged", "", tree{"d": two, "x": one}, []string{"one", "two"}},
		{"doubled, and another mode", "", tree{"a": two, "b": two, "y": file("one", 0o700)}, []string{"one", "two"}},
	} {
		if step.spoiled != "" {
			if err := os.WriteFile(filepath.Join(c.Path(), step.spoiled), []byte("bad"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.Update(manifestOf(step.tree), nil, stored(step.readable...)); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if got := names(t, c.Path()); len(got) != len(step.tree)+1 { // with "."
			t.Errorf("%s: the copy has %q", step.name, got)
		}
		for p, e := range step.tree {
			at := filepath.Join(c.Path(), string(p))
			if info, err := os.Lstat(at); err != nil || info.Mode().Perm() != modeOf(e) {
				t.Errorf("%s: %s: %v, %v", step.name, p, info, err)
			}
			if text, err := os.ReadFile(at); !e.IsDir() && manifest.DigestOf(text) != e.Digest {
				t.Errorf("%s: %s is %q: %v", step.name, p, text, err)
			}
		}
	}
}
