package loop

import (
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

const testPortion = 4

func newJoiner() *bulk {
	b, cfg := newBulk(State{}), DefaultConfig("me", "server")
	cfg.JoinPortion, cfg.Order = testPortion, manifest.OrderOf("haproxy")
	b.loop = New(cfg, State{Joiner: true, SameBoot: true})
	b.run(Scanned{})
	return b
}

// created commits new paths as another node. The path "current" is a link to "release".
func (b *bulk) created(paths ...manifest.Path) Committed {
	b.view.Revision++
	b.view.Manifest = b.view.Manifest.Clone()
	c := manifest.Commit{Revision: b.view.Revision, ID: manifest.ChangesetID{Node: "other"}}
	for _, p := range paths {
		e := b.look(p).Entry
		if p == "current" {
			e = manifest.Entry{Kind: manifest.Symlink, Mode: 0o777, Size: 7, Target: "release", Digest: manifest.DigestOf([]byte("release"))}
		}
		b.view.Manifest.Set(p, manifest.Node{Entry: e, Revision: c.Revision, Author: "other"})
		c.Changes = append(c.Changes, manifest.Committed{Path: p, New: e})
	}
	return Committed{View: b.view, Commits: []manifest.Commit{c}, Joining: true}
}

func TestAJoinerTakesItsFilesInPortionsAndInOrder(t *testing.T) {
	for _, fromSnapshot := range []bool{true, false} {
		b, paths := newJoiner(), []manifest.Path{"release"}
		for _, p := range manyPaths(20 * testPortion) {
			paths = append(paths, "release/"+p)
		}
		paths = append(paths, "release/a.cfg", "current")
		if !fromSnapshot {
			b.run(Committed{View: b.view})
		}
		ev := b.created(paths...)
		if fromSnapshot {
			ev.Commits, ev.Jump = nil, true
		}
		for b.todo = []Event{ev}; len(b.todo) > 0; b.todo = b.todo[1:] {
			for _, e := range b.loop.Handle(b.now, b.todo[0]) {
				b.answer(e)
			}
			st := b.loop.Status()
			left := len(paths) - st.Entries
			if st.Following != left || st.Unsettled != left || (st.Applied == b.view.Revision) != (left == 0) {
				t.Fatalf("%d paths are left, and the status is %+v", left, st)
			}
			if works, wrong := len(b.loop.Works()), b.loop.Miscounted(); works > 2*testPortion || wrong != "" {
				t.Fatalf("%d works; %s", works, wrong)
			}
		}
		if !slices.Equal(b.applied, paths) {
			t.Errorf("from a snapshot: %v; written: %q", fromSnapshot, b.applied)
		}
	}
}

func TestMissingContentDoesNotBlockTheBacklog(t *testing.T) {
	b, paths := newJoiner(), manyPaths(5*testPortion)
	b.run(Committed{View: b.view})
	for _, p := range paths[:3*testPortion] {
		b.loop.fetches.failed(manifest.DigestOf([]byte(p)), "no node has it", b.now.Add(time.Hour))
	}
	b.run(b.created(paths...))
	b.pass(5 * waitingDelay)
	if !slices.Equal(b.applied, paths[3*testPortion:]) {
		t.Errorf("written: %q; works: %q", b.applied, b.loop.Works())
	}
}

func TestALocalFileIsComparedWithTheOneInTheBacklog(t *testing.T) {
	b, paths := newJoiner(), manyPaths(5*testPortion)
	last := paths[len(paths)-1]
	b.run(Committed{View: b.view})
	b.run(b.created(paths...), Hinted{Paths: []manifest.Path{last}})
	if st := b.loop.Status(); st.Entries != len(paths) || st.Unsettled != 0 || slices.Contains(b.applied, last) {
		t.Errorf("written: %q; %+v", b.applied, st)
	}
}
