package worktree

import (
	"testing"

	"github.com/gatesync/gatesync/syncer/loop"
)

// Another directory has replaced the root. The plan was not made for the files
// that are staged beside it, and the planned files are elsewhere.
func TestPromise_NoLoss_AnotherDirectoryInTheRootsPlace(t *testing.T) {
	b := newDirectory(t, "f", "old")
	tree := b.open()
	defer func() { must(t, tree.Close()) }()
	away := planEntry{name: "away-1", path: "f"} // displaced in the missing directory
	must(t, tree.records.db.Update(Job{plan: []planEntry{away}}.write))
	b.write("f", "an unseen edit")
	root, err := b.openRoot()
	must(t, err)
	defer root.Close()
	must(t, root.TakeOut("f", "deadbeef-1")) // part of a plan that was given up
	must(t, tree.recoverStaging(t.Context(), root, true))
	all, err := tree.Conflicts()
	must(t, err)
	if len(all) != 1 || all[0].Path != "unknown-deadbeef-1" {
		t.Errorf("conflicts: %+v", all)
	}
	plan, err := tree.records.planned()
	must(t, err)
	if _, ok := plan["away-1"]; !ok {
		t.Error("the plan of what is in another directory was given up")
	}
}

// A step still runs while the root is lost and found again. Its staged files must
// not be taken for those of an earlier run.
func TestPromise_NoLoss_RootFoundUnderAStep(t *testing.T) {
	for _, other := range []bool{false, true} {
		b := newDirectory(t, "f", "old")
		tree := b.open()
		defer func() { must(t, tree.Close()) }()
		root, err := b.openRoot()
		must(t, err)
		defer root.Close()
		swapping, taking, fresh := tree.stagedName(), tree.stagedName(), tree.stagedName()
		for _, name := range []string{swapping, fresh} {
			w, err := root.Create(name, 0o644)
			must(t, err)
			must(t, w.Close())
		}
		st, err := root.StatStaged(swapping)
		must(t, err)
		must(t, tree.records.db.Update(Job{plan: []planEntry{{name: swapping, path: "f", ino: st.Ino}, {name: taking, path: "g"}}}.write))
		must(t, tree.recoverStaging(t.Context(), root, other))
		for _, name := range []string{swapping, fresh} {
			if _, err := root.StatStaged(name); err != nil {
				t.Errorf("another directory: %v: what was staged a moment ago: %v", other, err)
			}
		}
		plan, err := tree.records.planned()
		must(t, err)
		if len(plan) != 2 {
			t.Errorf("another directory: %v: the plan of steps that are under way has become %v", other, plan)
		}
		if c, err := tree.Conflicts(); err != nil || len(c) != 0 {
			t.Errorf("another directory: %v: conflicts %+v %v", other, c, err)
		}
	}
}

// A statement about a root with an earlier marker comes late, so it is void.
func TestRecordsOfAnotherMarkerAreVoid(t *testing.T) {
	b := newDirectory(t, "f", "old")
	tree := b.open()
	defer func() { must(t, tree.Close()) }()
	must(t, tree.rooted(&Found{Marker: "new", Fresh: true}))
	late := Job{
		Marker: "old", Joined: true, Followed: 7, Looked: true,
		Updates: []loop.Update{{Path: "f", Ancestor: &loop.Ancestor{Revision: 1}}},
	}
	must(t, tree.records.db.Update(late.write))
	known, err := tree.records.load("boot-2")
	must(t, err)
	if st := known.state; st.Ancestors.Len() > 0 || !st.Joiner || st.Followed != 0 {
		t.Errorf("%d ancestors, joiner %v, followed %d", st.Ancestors.Len(), st.Joiner, st.Followed)
	}
	late.Marker = "new"
	must(t, tree.records.db.Update(late.write))
	known, err = tree.records.load("boot-2")
	must(t, err)
	if st := known.state; st.Ancestors.Len() != 1 || st.Joiner || st.Followed != 7 {
		t.Errorf("%d ancestors, joiner %v, followed %d", st.Ancestors.Len(), st.Joiner, st.Followed)
	}
}
