package loop

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestANodeThatHasSentNothingIsNotImporting(t *testing.T) {
	l := New(Config{WholeImport: true}, State{Joiner: true})
	l.firstImport.followBatches(l.cfg, manifest.View{Manifest: manifest.New()}, l.works)
	l.works.ensure("received")
	if l.Importing() {
		t.Error("a joiner of an empty cluster counts as the source of the import")
	}

	l.firstImport.answered(Proposed{}, nil)
	if !l.Importing() {
		t.Error("files that are copied into an empty cluster are no import")
	}
}

func TestImportingLastsUntilTheCommit(t *testing.T) {
	var sizes []int
	b := importing(&sizes)
	if !b.loop.Importing() {
		t.Error("it has ended while a file is read")
	}
	if b.run(b.looked("b")); b.loop.Importing() {
		t.Error("it goes on after the commit")
	}

	b.loop.Handle(b.now, Hinted{Paths: []manifest.Path{"later"}})
	if b.loop.Importing() {
		t.Error("a later edit counts as an import")
	}
}

// findNoRoom lets so many looks at a path fail for a full disk that no other path would wait for it.
func (b *bulk) findNoRoom(p manifest.Path) {
	for range 2 * stuckTries {
		b.awaitLook()
		b.loop.Handle(b.now, Looked{Observations: []Observation{{Path: p, Result: Unreadable, NoRoom: true, Why: "no space"}}})
	}
}

// awaitLook lets the time pass until a failed look is repeated.
func (b *bulk) awaitLook() {
	b.now = b.now.Add(maxFailDelay)
	b.loop.Handle(b.now, Tick{})
}

func TestAFullDiskCommitsNoPartOfAnImport(t *testing.T) {
	var sizes []int
	b := importing(&sizes)
	b.findNoRoom("b")
	if a := b.loop.works.get("a"); a.state == proposed || !b.loop.Importing() || len(b.loop.Status().Unstored) != 1 {
		t.Fatalf("a part is proposed: %t; importing: %t; unstored: %v", a.state == proposed, b.loop.Importing(), b.loop.Status().Unstored)
	}

	b.awaitLook()
	if b.run(b.looked("b")); !slices.Equal(sizes, []int{2}) || b.loop.Importing() {
		t.Errorf("the proposals have %v files, want one with both; importing: %t", sizes, b.loop.Importing())
	}
}

func TestAFullDiskEndsNoImportOfSeveralBatches(t *testing.T) {
	var sizes []int
	b := importing(&sizes)
	b.run(b.looked("b"))
	b.loop.firstImport.large = true
	b.loop.Handle(b.now, Hinted{Paths: []manifest.Path{"c"}})
	b.findNoRoom("c")
	if !b.loop.Importing() {
		t.Fatal("the import has ended without a file")
	}

	b.awaitLook()
	if b.run(b.looked("c")); b.loop.Importing() {
		t.Error("it goes on after the commit")
	}
}

func TestAFullDiskStopsNoOtherEditOfATreeWithFiles(t *testing.T) {
	var sizes []int
	b := importing(&sizes)
	b.run(b.looked("b"))
	b.loop.Handle(b.now, Hinted{Paths: []manifest.Path{"c"}})
	b.findNoRoom("c")

	b.loop.firstImport.paths.add("held") // as after a restart, if the check has refused a part of the import
	b.loop.firstImport.resume()
	b.loop.Handle(b.now, Hinted{Paths: []manifest.Path{"d"}})
	if b.run(b.looked("d")); !slices.Equal(sizes, []int{2, 1}) {
		t.Errorf("the proposals have %v files, want the import and then the edit", sizes)
	}
}
