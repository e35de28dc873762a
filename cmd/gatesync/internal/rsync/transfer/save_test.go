package transfer

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/gatesync/gatesync/internal/store/saved"
)

func check(t *rapid.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// scramble changes a directory, whose few names become files, links and directories in turn.
func scramble(t *rapid.T, dir string, depth int) {
	for _, name := range []string{"a", "b\n\xff", "c.json"} {
		path, kind := filepath.Join(dir, name), rapid.SampledFrom([]string{"same", "file", "dir", "none", "link"}).Draw(t, "kind")
		if info, err := os.Lstat(path); kind != "same" && (kind != "dir" || err != nil || !info.IsDir()) {
			check(t, os.RemoveAll(path))
		}
		switch text := rapid.StringMatching("[a-c]{1,2}").Draw(t, "text"); {
		case kind == "file":
			check(t, os.WriteFile(path, []byte(text), rapid.SampledFrom([]fs.FileMode{0o644, 0o400, 0o755}).Draw(t, "mode")))
		case kind == "link":
			check(t, os.Symlink(text, path))
		case kind == "dir" && depth > 0:
			check(t, os.MkdirAll(path, 0o750))
			scramble(t, path, depth-1)
		}
	}
}

// describe returns the mode, time and content of each file and link. The first letter is the kind.
func describe(t *rapid.T, dir string) map[string]string {
	all := map[string]string{}
	check(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || info.IsDir() {
			return err
		}
		var content []byte
		link, notLink := os.Readlink(path)
		if notLink != nil {
			content, err = os.ReadFile(path)
		}
		all[path] = fmt.Sprint(info.Mode(), info.ModTime(), link, content)
		return err
	}))
	return all
}

func TestEachDeletedFileComesBack(t *testing.T) {
	const memory = "/dev/shm" // flushes are quick there, and no rename leads to the other temporary files
	top, restored := t.TempDir(), 0
	if flag.Lookup("rapid.seed").Value.String() == "0" && flag.Set("rapid.seed", "1") != nil {
		t.Fatal("cannot set the seed")
	}
	rapid.Check(t, func(t *rapid.T) {
		temp := func(in string) string {
			dir, err := os.MkdirTemp(in, "gatesync-")
			check(t, err)
			t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
			return dir
		}
		src, dst, data := temp(memory), temp(memory), temp(rapid.SampledFrom([]string{memory, memory, memory, top}).Draw(t, "home"))
		host := Host{DataDir: func(string) string { return data }, CacheFile: func(string) string { return "" }}
		o := Options{Sources: []string{src + "/"}, Destination: dst, Recursive: true, Links: true, Delete: true, AllowMassDelete: true}
		o.DeleteBefore, o.InPlace, o.Times = rapid.Bool().Draw(t, "before"), rapid.Bool().Draw(t, "inplace"), rapid.Bool().Draw(t, "times")
		deleted := map[string]map[string]string{} // by run
		for range 3 {
			if scramble(t, src, 2); rapid.Bool().Draw(t, "edited") {
				scramble(t, dst, 2)
			}
			before, run := describe(t, dst), ""
			_, err := Local(t.Context(), o, host, func(e Event) {
				if e.What == Restorable {
					run = e.Topic
				} else if e.What == Failed || e.What == Warned {
					t.Error(e.Text)
				}
			})
			check(t, err)
			after := describe(t, dst)
			maps.DeleteFunc(before, func(path, was string) bool { return strings.HasPrefix(after[path], was[:1]) })
			if len(before) > 0 {
				deleted[run] = before
			}
		}
		for _, run := range rapid.Permutation(slices.Sorted(maps.Keys(deleted))).Draw(t, "order") {
			files, _, err := saved.Store(data).Find(run)
			check(t, errors.Join(err, Restore(t.Context(), files, host)))
			now := describe(t, dst)
			for path, was := range deleted[run] {
				if restored++; now[path] != was {
					t.Fatalf("%q is %q, and was %q", path, now[path], was)
				}
			}
		}
	})
	if restored == 0 {
		t.Error("no run has deleted a file")
	}
}

func TestGuardCountsFilesAndReadsNoNames(t *testing.T) {
	for _, c := range []struct {
		kept, added, deleted int
		hold                 bool
	}{
		{1, 100, 100, false}, {0, 100, 100, true}, {0, 20, 20, false}, {0, 21, 21, true}, {0, 1, 1, false}, {0, 0, 1, true},
		{70, 0, 30, false}, {69, 0, 31, true}, {1, 0, 20, false}, {1, 0, 21, true}, {1, 50, 100, true},
	} {
		file := list("a")[0]
		items := append(slices.Repeat([]*item{{Entry: file, old: &existing{Entry: *file}}}, c.kept),
			slices.Repeat([]*item{{Entry: file}}, c.added)...)
		if new(guardMemory).judge(items, slices.Repeat([]*extra{{existing: &existing{Entry: *file}}}, c.deleted), false) != c.hold {
			t.Errorf("%+v", c)
		}
	}
}
