package release

import (
	"context"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// randomTree returns a tree of few names, so that the same path is often of another kind in the
// next one. Names that end in ".key" are ignored.
func randomTree(rng *rand.Rand) *manifest.Manifest {
	m := manifest.New()
	var fill func(dir manifest.Path, depth int)
	fill = func(dir manifest.Path, depth int) {
		for _, name := range []string{"a", "b", "c.key"} {
			p, text := dir.Join(name), []string{"a", "b"}[rng.IntN(2)]
			e := manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: 1, Digest: manifest.DigestOf([]byte(text))}
			switch kind := rng.IntN(5); {
			case kind == 0:
				continue
			case kind == 1: // it may lead to a directory, or to itself
				e.Kind, e.Mode, e.Target = manifest.Symlink, 0o777, text
			case kind > 2 && depth < 2:
				e = manifest.Entry{Kind: manifest.Dir, Mode: 0o755}
			}
			m.Set(p, manifest.Node{Entry: e})
			if e.IsDir() {
				fill(p, depth+1)
			}
		}
	}
	fill("", 0)
	return m
}

func textOf(d manifest.Digest) string {
	if d == manifest.DigestOf([]byte("a")) {
		return "a"
	}
	return "b"
}

func writeTree(t *testing.T, root string, m *manifest.Manifest) {
	t.Helper()
	err := os.RemoveAll(root)
	if err == nil {
		err = os.Mkdir(root, 0o755)
	}
	m.All(func(p manifest.Path, n manifest.Node) bool {
		switch at := filepath.Join(root, string(p)); {
		case err != nil:
		case n.Entry.IsDir():
			err = os.Mkdir(at, 0o755)
		case n.Entry.Kind == manifest.Symlink:
			err = os.Symlink(n.Entry.Target, at)
		default:
			err = os.WriteFile(at, []byte(textOf(n.Entry.Digest)), 0o644)
		}
		return err == nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func describeTree(t *testing.T, root string) map[manifest.Path]string {
	t.Helper()
	found := map[manifest.Path]string{}
	err := filepath.WalkDir(root, func(at string, d fs.DirEntry, err error) error {
		p := manifest.Path(strings.TrimPrefix(at, root+"/"))
		switch {
		case err != nil || at == root:
		case d.IsDir():
			found[p] = "directory"
		case d.Type() == fs.ModeSymlink:
			target, err := os.Readlink(at)
			found[p] = "link to " + target
			return err
		default:
			text, err := os.ReadFile(at)
			found[p] = string(text)
			return err
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// Whatever the disk and the previous copy have, the check sees the tree that it is to judge, and
// links to the ignored files of the directories that stay.
func TestCheckedCopyEqualsAnyTree(t *testing.T) {
	t.Parallel()
	ignore, err := manifest.NewIgnore("", []string{"*.key"})
	if err != nil {
		t.Fatal(err)
	}
	dir, rng := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	root, expected := filepath.Join(dir, "tree"), filepath.Join(dir, "expected")
	j := newJudge(Config{
		Path: root, Copy: filepath.Join(dir, "check", "tree"), Ignore: ignore, Has: func(manifest.Digest) bool { return true },
		Content: func(d manifest.Digest) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(textOf(d))), nil },
	})
	defer j.close()
	for round := range 200 {
		disk, next := randomTree(rng), randomTree(rng)
		writeTree(t, root, disk)
		writeTree(t, expected, next)
		want := describeTree(t, expected)
		disk.All(func(p manifest.Path, n manifest.Node) bool {
			if ignore.Match(p, n.Entry.IsDir()) && next.Entry(p).Absent() && (p.Dir() == "" || next.Entry(p.Dir()).IsDir()) {
				want[p] = "link to " + filepath.Join(dir, "check", ".original", "tree", string(p))
			}
			return true
		})
		if err := j.prepare(context.Background(), next); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if got := describeTree(t, j.cfg.Copy); !maps.Equal(got, want) {
			t.Fatalf("round %d: the copy has %q, want %q", round, got, want)
		}
	}
}
