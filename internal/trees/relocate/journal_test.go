package relocate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/trees/treestate"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/worktree"
)

const oldRevision, newRevision = 3, 7

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// switchBed has two directories whose records differ in their revision, and the gateway's path to the old one.
type switchBed struct {
	t     *testing.T
	dir   string
	path  string
	blobs *blob.Store
	sw    pathSwitch
}

func newSwitchBed(t *testing.T, method Method) *switchBed {
	b := &switchBed{t: t, dir: Resolve(t.TempDir())}
	b.path = filepath.Join(b.dir, "path")
	b.sw = pathSwitch{From: filepath.Join(b.dir, "old"), To: filepath.Join(b.dir, "new"), Method: method, Link: b.path}
	if method == ByExchange {
		check(t, os.Mkdir(b.path, 0o755))
	} else {
		check(t, errors.Join(os.Mkdir(b.sw.From, 0o755), os.Symlink(b.sw.From, b.path)))
	}
	check(t, errors.Join(os.Mkdir(b.sw.To, 0o755), os.MkdirAll(filepath.Join(b.dir, "data", "trees"), 0o700)))
	var err error
	b.blobs, err = blob.Open(filepath.Join(b.dir, "blobs"), blob.Options{})
	check(t, err)
	t.Cleanup(func() { check(t, b.blobs.Close()) })
	j := b.start()
	for dir, rev := range map[string]manifest.Revision{b.path: oldRevision, b.sw.To: newRevision} {
		records := j.recordsOf(dir)
		if dir == b.path {
			records = j.data.Records(j.tree)
		}
		c, err := worktree.OpenCopy(b.config(dir, records), manifest.Order{}, false, true)
		check(t, err)
		check(t, errors.Join(c.Follow(rev), c.Close()))
	}
	check(t, datadir.WriteJSON(j.data.GatewayPath(j.tree), planner.Record{Commands: "reload"}))
	return b
}

func (b *switchBed) config(dir, records string) worktree.Config {
	return worktree.Config{
		Tree: "server", ClusterID: "c", TreeID: "t", Generation: 1, Records: records, Blobs: b.blobs,
		OpenRoot: func() (vfs.FS, error) { return vfs.OpenRoot(dir, vfs.Options{Node: "n"}) },
	}
}

// start reads the journal, as a new process does.
func (b *switchBed) start() *journal {
	j := &journal{data: datadir.Dir(filepath.Join(b.dir, "data")), tree: "server", path: b.path}
	j.hook = func(_ context.Context, dir string) error {
		return errors.Join(os.Remove(b.path), os.Symlink(dir, b.path))
	}
	j.requestApply = treestate.Of(string(j.data), j.tree).RequestApply
	check(b.t, j.load())
	return j
}

// revision returns what a record file says about a directory. It fails if the file describes another one.
func (b *switchBed) revision(dir, records string) manifest.Revision {
	tree, opened, err := worktree.Open(b.config(dir, records), worktree.NoHooks())
	check(b.t, err)
	check(b.t, tree.Close())
	if opened.Found == nil || opened.Found.Fresh {
		b.t.Fatalf("%s does not describe %s", records, dir)
	}
	return opened.State.Followed
}

// After a kill at any step, the gateway's path, the records and the journal name the same directory.
func TestKillAtEachStepOfASwitch(t *testing.T) {
	for method, switchesAfter := range map[Method]int{ByLink: 5, ByExchange: 5, ByHook: 3} {
		for done := range len(new(journal).steps(t.Context(), pathSwitch{Method: method})) + 1 {
			t.Run(fmt.Sprintf("%s/%d", method, done), func(t *testing.T) {
				t.Parallel()
				b := newSwitchBed(t, method)
				check(t, runSteps(b.start().steps(t.Context(), b.sw)[:done]))
				check(t, b.start().recover(t.Context()))

				j, moved := b.start(), done >= switchesAfter
				var hooks planner.Record
				check(t, datadir.ReadJSON(j.data.GatewayPath(j.tree), &hooks))
				s := j.get()
				if s.Switch != nil || (Resolve(b.path) == b.sw.To) != moved || (s.Previous == b.sw.From) != moved || (hooks.Commands == "") != moved {
					t.Fatalf("moved must be %v: the path leads to %s, journal %+v, hooks %+v", moved, Resolve(b.path), s, hooks)
				}
				want := manifest.Revision(oldRevision)
				if moved {
					want = newRevision
					if got := b.revision(b.sw.From, j.recordsOf(b.sw.From)); got != oldRevision || !s.Places[b.sw.From].Followed {
						t.Errorf("the old directory has revision %d, and is %+v", got, s.Places[b.sw.From])
					}
				} else { // nothing is in the way of another attempt
					defer func() { check(t, runSteps(j.steps(t.Context(), b.sw))) }()
				}
				if got := b.revision(b.path, j.data.Records(j.tree)); got != want {
					t.Errorf("the tree's records have revision %d, want %d", got, want)
				}
			})
		}
	}
}

func TestAFailedHookMovesNothing(t *testing.T) {
	b := newSwitchBed(t, ByHook)
	j, failure := b.start(), errors.New("mount failed")
	j.hook = func(context.Context, string) error { return failure }
	if err := runSteps(j.steps(t.Context(), b.sw)); !errors.Is(err, failure) {
		t.Fatalf("got %v", err)
	}
	check(t, b.start().recover(t.Context()))
	if got := b.revision(b.path, j.data.Records(j.tree)); got != oldRevision {
		t.Errorf("the tree's records have revision %d", got)
	}
}

func TestResolve(t *testing.T) {
	dir := Resolve(t.TempDir())
	check(t, errors.Join(os.MkdirAll(dir+"/a/b", 0o755), os.Symlink("a/b", dir+"/rel"), os.Symlink(dir+"/rel/..", dir+"/abs")))
	check(t, os.Symlink("loop", dir+"/loop"))
	for path, want := range map[string]string{"/rel": "/a/b", "/abs/new/x": "/a/new/x", "/loop": "/loop"} {
		if got := Resolve(dir + path); got != dir+want {
			t.Errorf("%s leads to %s, want %s", path, got, dir+want)
		}
	}
}
