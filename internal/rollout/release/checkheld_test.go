package release

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/testbed/poll"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// joinedDisk is a tree whose own files are held.
type joinedDisk struct {
	disk
	mu    sync.Mutex
	notes heldPaths
}

func (d *joinedDisk) paths() []manifest.Path {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.notes))
}

func (d *joinedDisk) LoopStatus(context.Context) (loop.Status, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	noted := map[loop.Guard][]manifest.Path{loop.GuardJoiner: slices.Sorted(maps.Keys(d.notes))}
	return loop.Status{Scanned: true, Notes: maps.Clone(d.notes), Noted: noted}, nil
}

func (d *joinedDisk) Rule(_ context.Context, _ loop.Verb, paths ...manifest.Path) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.notes, func(p manifest.Path, _ loop.Note) bool { return slices.Contains(paths, p) })
	return len(paths), nil
}

// beginWithOwn runs a gate whose check refuses two files with the same line. The cluster has a file with the line 80.
func beginWithOwn(t *testing.T, floor manifest.Revision, own map[manifest.Path]string) (*Gate, *fakeLog, *joinedDisk) {
	log, dir, d := newLog(), t.TempDir(), &joinedDisk{disk: disk{floor: floor}, notes: heldPaths{}}
	log.commit("other", "default", "80")
	ignore, err := manifest.NewIgnore("", nil)
	for p, text := range own {
		d.notes[p] = loop.Note{Guard: loop.GuardJoiner, Entry: newLog().edit(p, text).New}
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, string(p)), []byte(text), 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	g := New(Config{
		Self: "me", Tree: tree, Path: dir, Copy: filepath.Join(t.TempDir(), "check", tree), Log: log,
		Hooks:   config.Hooks{Check: `sh -c '! sort {dir}/* | uniq -d | grep .'`, Apply: "true", Timeout: config.Duration(time.Hour)},
		Content: log.open, Has: log.has, Fetch: log.fetch, Ignore: ignore, Logger: slog.New(slog.DiscardHandler),
	})
	d.gate = g
	var running sync.WaitGroup
	running.Go(func() { g.Run(t.Context(), d) })
	t.Cleanup(running.Wait)
	poll.Until(t, "the gateway is reloaded", func() bool { return g.Status().Loaded == 1 })
	return g, log, d
}

func TestJoinerKeepsOnlyFilesThatPassAndTheCheckSeesThem(t *testing.T) {
	large := strings.Repeat("x", maxConfigSize) + "\n82"
	g, log, d := beginWithOwn(t, 0, map[manifest.Path]string{"shop": "80", "blog": "81", "large": large})
	if left := d.paths(); !slices.Equal(left, []manifest.Path{"blog", "large"}) {
		t.Fatalf("held at the first reload: %q", left)
	}
	for c, refused := range map[[2]string]bool{
		{"new", "81"}: true, {"new", "82"}: true, {"new", "83"}: false, {"blog", "81"}: false, {"blog", "80"}: true,
	} {
		if err := g.Permit(t.Context(), []manifest.Change{log.edit(manifest.Path(c[0]), c[1])}); errors.Is(err, ErrRefused) != refused {
			t.Errorf("%q: %v", c, err)
		}
	}
	log.commit("other", "new", "81")
	poll.Until(t, "2 is refused", refuses(g, 2, "81"))
	if _, err := d.Rule(t.Context(), loop.Restore, "blog"); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "2 is released", func() bool { return g.at() == 2 })
}

func TestMemberKeepsAClashingFileAndFollows(t *testing.T) {
	g, log, d := beginWithOwn(t, 1, map[manifest.Path]string{"shop": "80"})
	log.commit("other", "new", "81")
	poll.Until(t, "2 is released", func() bool { return g.at() == 2 })
	if len(d.paths()) != 1 {
		t.Error("the held file is gone")
	}
}

func TestClashingKeepsAFileThatNeedsALaterOne(t *testing.T) {
	files := []manifest.Path{"a", "bad", "z"}
	got := clashing(files, func(without []manifest.Path) bool {
		return slices.Contains(without, "bad") && (slices.Contains(without, "a") || !slices.Contains(without, "z"))
	})
	if !slices.Equal(got, files[1:2]) {
		t.Errorf("clashing: %q", got)
	}
	if got := clashing(files, func([]manifest.Path) bool { return false }); got != nil {
		t.Errorf("a check that always fails blames %q", got)
	}
}

func TestRefusalBeginsWithTheGatewaysError(t *testing.T) {
	for output, want := range map[string]string{
		"nginx: [warn] the \"user\" directive makes sense only if\n" +
			"2026/01/02 10:00:00 [emerg] 7#7: typo\nnginx: [emerg] typo": "nginx: [emerg] typo",
		"[NOTICE]   (7) : version\n[ALERT]    (7) : typo\n[ALERT]    (7) : Fatal errors found in configuration.": "[ALERT] typo",
		"one\ntwo": "exit status 1: one; two",
	} {
		if o := (Outcome{Why: "exit status 1", Output: errorsFirst(output)}); o.refusal() != want || strings.Contains(o.Output, "user") {
			t.Errorf("%q: %q, with the output %q", output, o.refusal(), o.Output)
		}
	}
}
