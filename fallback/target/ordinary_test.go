package target_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// numbered returns n files with different contents. pattern has a verb for the number.
func numbered(pattern string, n int) map[string]string {
	files := map[string]string{}
	for i := range n {
		name := fmt.Sprintf(pattern, i)
		files[name] = "content of " + name
	}
	return files
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func (b *fixture) requireRefusal(code string) {
	b.t.Helper()
	_, err := b.push()
	if no := (*target.RefusedError)(nil); !errors.As(err, &no) || no.Code != code {
		b.t.Fatalf("got %v, want the refusal %q", err, code)
	}
}

func TestWrongFolderIsHeld(t *testing.T) {
	for name, c := range map[string]struct {
		before, after, both map[string]string
		held                int
	}{
		"larger":             {numbered("api/a%d.xml", 25), numbered("7/b%d.xml", 100), nil, 25},
		"one file in common": {numbered("api/a%d.xml", 25), numbered("7/b%d.xml", 100), numbered("README%d", 1), 25},
		"small tree":         {numbered("api/a%d.xml", 3), numbered("7/b%d.xml", 5), nil, 3},
		"flat":               {numbered("orders%d.xml", 25), numbered("tenant%d.xml", 30), nil, 25},
		"new versions":       {numbered("app%d_1.0.car", 25), numbered("app%d_1.1.car", 25), nil, 0},
		"new directory":      {numbered("v1/a%d.xml", 25), numbered("v2/a%d.xml", 25), nil, 0},
		"backup removed":     {numbered("api.old/a%d.xml", 25), nil, numbered("api/a%d.xml", 25), 0},
	} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t)
			if c.held == 0 { // without a name, the second folder would be another sender
				b.opts.Sender = "pipeline"
			}
			write(t, b.src, c.before)
			write(t, b.src, c.both)
			b.mustPush()
			b.src = t.TempDir()
			write(t, b.src, c.after)
			write(t, b.src, c.both)
			for run := range 3 { // cron repeats the mistake
				if s, err := b.push(); err != nil || s.Held() != c.held || c.held > 0 && s.Deleted > 0 {
					t.Fatalf("run %d: %d held, %d deleted, want %d held: %v", run, s.Held(), s.Deleted, c.held, err)
				}
			}
			if c.held > 0 {
				b.opts.Delete = target.DeleteYes
			}
			b.mustPush()
		})
	}
}

// statAll describes everything below a directory, so that any write shows.
func statAll(t *testing.T, dir string) map[string]string {
	out := map[string]string{}
	must(t, filepath.Walk(dir, func(p string, info fs.FileInfo, err error) error {
		if err == nil {
			out[p] = fmt.Sprint(info.Mode(), info.Size(), info.ModTime())
		}
		return err
	}))
	return out
}

func TestDryRunWritesNothingAndPredicts(t *testing.T) {
	b := newFixture(t)
	b.opts.ListChanges, b.tree.Ignore = true, []string{"*.log"}
	check := func(changes, held int) {
		t.Helper()
		before := statAll(t, filepath.Dir(b.src))
		b.opts.DryRun = true
		dry, err := b.push()
		must(t, err)
		if after := statAll(t, filepath.Dir(b.src)); !maps.Equal(before, after) {
			t.Fatalf("the dry run has written:\n%s", diff(before, after))
		}
		b.opts.DryRun = false
		done, err := b.push()
		must(t, err)
		if !slices.Equal(dry.Changes, done.Changes) || len(done.Changes) != changes || dry.Held() != held || done.Held() != held {
			t.Fatalf("want %d changes and %d held\npredicted %+v\ndone %+v", changes, held, dry, done)
		}
	}
	write(t, b.src, map[string]string{"a": "1", "b": "2", "d/e/c": "3"})
	check(5, 0) // a missing directory
	check(0, 0)
	must(t, os.RemoveAll(b.dst))
	check(5, 0)
	write(t, b.src, map[string]string{"a": "new", "d": ""})
	write(t, b.dst, map[string]string{"a": "edit", "own": "x", "d/e/x.log": "x"})
	check(2, 2)
	b.dst += "2"
	b.tree.Path, b.data = b.dst, b.data+"2"
	write(t, b.dst, map[string]string{"a": "before"})
	check(2, 0) // a directory that no push has seen
	must(t, os.RemoveAll(b.dst), os.Mkdir(b.dst, 0o755))
	b.opts.DryRun = true
	b.requireRefusal(target.CodeRootBare)
	b.opts.Fresh = true
	check(2, 0)
}

func TestMissingDirectories(t *testing.T) {
	b := newFixture(t)
	b.dst = filepath.Join(b.dst, "a", "b")
	b.tree.Path = b.dst
	write(t, b.src, numbered("f%d", 2))
	b.requireRefusal(target.CodeRoot)
	b.opts.MakeParents = true
	b.mustPush()
	b.opts.MakeParents = false
	must(t, os.RemoveAll(b.dst))
	b.mustPush()
}

func TestUsersKnowEachOthersPushes(t *testing.T) {
	b := newFixture(t)
	must(t, os.Mkdir(b.dst, 0o755), os.Chmod(b.dst, 0o775))
	write(t, b.src, numbered("f%d", 6))
	users := []string{b.data, b.data + "2"}
	for i := range 4 {
		b.data = users[i%2]
		write(t, b.src, map[string]string{"f5": fmt.Sprint(i), fmt.Sprint("f", i): ""})
		if s := b.mustPush(); len(s.Lines) > 0 {
			t.Fatalf("push %d: %+v", i, s.Lines)
		}
	}
	b.data = users[0]
	write(t, b.dst, map[string]string{"f5": "edit", "own": "x"})
	if s, err := b.push(); err != nil || len(s.Lines) != 2 || s.Lines[0].What != target.WhatKept || s.Held() != 1 {
		t.Fatalf("%+v %v", s.Lines, err)
	}
}

func TestTargetInsideATarget(t *testing.T) {
	outer, inner, next := newFixture(t), newFixture(t), newFixture(t)
	outer.tree.Ignore = []string{"/docs/"}
	inner.dst = filepath.Join(outer.dst, "docs")
	inner.tree.Path, next.src = inner.dst, outer.dst
	write(t, outer.src, numbered("f%d", 1))
	write(t, inner.src, numbered("g%d", 1))
	outer.mustPush()
	inner.mustPush()
	for _, b := range []*fixture{outer, next} {
		if s, err := b.push(); err != nil || len(s.Lines) > 0 {
			t.Fatalf("%+v %v", s.Lines, err)
		}
	}
	own, _ := filepath.Glob(filepath.Join(next.dst, "*", ".gatesync*"))
	if got := slices.Sorted(maps.Keys(read(t, next.dst))); len(own) > 0 || !slices.Equal(got, []string{"docs/", "docs/g0", "f0"}) {
		t.Fatalf("pushed on: %v %v", got, own)
	}
}

func TestKeepModes(t *testing.T) {
	b := newCachingFixture(t)
	write(t, b.src, numbered("f%d", 2))
	b.mustPush()
	write(t, b.src, map[string]string{"f1": "new"})
	must(t, os.Chmod(filepath.Join(b.dst, "f0"), 0o600), os.Chmod(filepath.Join(b.dst, "f1"), 0o600))
	b.opts.KeepModes, b.opts.ListChanges = true, true
	want := target.Change{Path: "f1", What: target.WhatChange, Kind: manifest.File, Size: 3, NewContent: true, NewSize: true}
	if s := b.mustPush(); !slices.Equal(s.Changes, []target.Change{want}) {
		t.Fatalf("%+v", s.Changes)
	}
	b.opts.KeepModes = false
	if s := b.mustPush(); len(s.Changes) != 2 || !s.Changes[0].NewMode || !s.Changes[1].NewMode {
		t.Fatalf("%+v", s.Changes)
	}
}

func TestPushWaitsForTheLock(t *testing.T) {
	b := newFixture(t)
	write(t, b.src, numbered("f%d", 1))
	other, err := vfs.OpenRoot(b.dst, vfs.Options{Create: true, Lock: true})
	must(t, err)
	b.opts.WaitFor = 100 * time.Millisecond
	b.requireRefusal(target.CodeBusy)
	b.opts.WaitFor = time.Minute
	closed := make(chan error)
	b.opts.Begin = func(context.Context) error {
		time.AfterFunc(200*time.Millisecond, func() { closed <- other.Close() }) // the other push takes this long
		return nil
	}
	b.mustPush()
	must(t, <-closed)
}
