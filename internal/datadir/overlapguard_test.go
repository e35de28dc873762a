package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/share"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// Directories that overlap through a symlink are refused, before a node is made and whenever one is
// opened. The error names them and the place to which the link leads.
func TestDirectoriesThatMeetBehindASymlink(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	for _, name := range []string{"a/in", "b", "data", "share"} {
		if err := os.MkdirAll(at(name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for link, to := range map[string]string{"to-a": "a", "to-in": "a/in", "to-data": "data", "to-dir": "."} {
		if err := os.Symlink(to, at(link)); err != nil {
			t.Fatal(err)
		}
	}
	trees := func(paths ...string) (out []config.Tree) {
		for i, p := range paths {
			out = append(out, config.Tree{Name: string(rune('k' + i)), Path: at(p)})
		}
		return out
	}
	for name, c := range map[string]struct {
		trees []config.Tree
		share string
		want  []string
	}{
		"all apart":                       {trees("a", "b", "not/there"), "share", nil},
		"one tree twice":                  {trees("a", "to-a"), "", []string{"tree l", "leads to", "tree k"}},
		"a tree in a tree":                {trees("a", "to-in"), "", []string{"tree l", "tree k", at("a/in")}},
		"a tree around one":               {trees("a", "to-dir"), "", []string{"tree l", "leads to " + dir}},
		"a tree that is yet to be made":   {trees("a", "to-in/new"), "", []string{"tree l", at("a/in/new")}},
		"a tree in the data directory":    {trees("to-data"), "", []string{"tree k", "data directory"}},
		"the data directory in a tree":    {trees("to-dir"), "", []string{"tree k", "data directory"}},
		"the share in a tree":             {trees("a"), "to-in", []string{"share", "tree k", "leads to"}},
		"the share in the data directory": {nil, "to-data", []string{"share", "data directory"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := config.Config{DataDir: at("data"), Trees: c.trees}
			if c.share != "" {
				cfg.Share = at(c.share)
			}
			opened, err := NewOverlapGuard(cfg)
			if err != nil {
				t.Fatal(err)
			}
			for _, tree := range c.trees {
				root, oerr := opened.OpenRoot(tree.Name, vfs.NewGate(tree.Path), tree.Path, vfs.Options{Staging: t.TempDir()})
				if oerr == nil {
					_ = root.Close()
				} else if !strings.Contains(tree.Path, "not") && !strings.Contains(tree.Path, "new") { // these are missing
					err = oerr
				}
			}
			if c.share != "" {
				err = share.Prepare(cfg.Share, func(real string) error { return opened.CheckShare(cfg.Share, real) })
				if c.want == nil && err != nil && strings.Contains(err.Error(), "nothing is mounted") {
					err = nil
				}
			}
			if !strings.Contains(name, "yet to be made") {
				checkError(t, "opening them", err, c.want)
			}
			before, err := CheckOverlap(cfg)
			if err == nil && c.share != "" && c.want != nil {
				err = share.Prepare(cfg.Share, func(real string) error { return before.CheckShare(cfg.Share, real) })
			}
			checkError(t, "making a node", err, c.want)
		})
	}
}

func checkError(t *testing.T, what string, err error, want []string) {
	t.Helper()
	if want == nil && err != nil || want != nil && err == nil {
		t.Fatalf("%s: %v", what, err)
	}
	for _, w := range want {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("%s: %v does not say %q", what, err, w)
		}
	}
}

// If a tree is found around the share later, the share is refused.
func TestShareYieldsToATree(t *testing.T) {
	a, err := NewOverlapGuard(config.Config{DataDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	if err := a.CheckShare("/s", "/m/tree/share"); err != nil {
		t.Fatal(err)
	}
	if err := a.tree("server", "/t", "/m/tree"); err != nil {
		t.Fatal(err)
	}
	checkError(t, "the next look", a.CheckShare("/s", "/m/tree/share"), []string{"tree server", "leads to /m/tree/share"})
}
