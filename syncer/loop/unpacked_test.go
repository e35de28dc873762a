package loop

import (
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func newTomcatNode(t *testing.T) author {
	rules, err := manifest.NewIgnore("tomcat", nil)
	if err != nil {
		t.Fatal(err)
	}
	a := newAuthor("tomcat", 0)
	a.loop.cfg.Ignore = rules
	a.sent = func(batch Propose) { t.Errorf("the node proposes %v", batch.Changes) }
	return a
}

// receive lets another node commit some changes.
func (a author) receive(changes ...manifest.Committed) {
	a.view.Manifest = a.view.Manifest.Clone()
	a.view.Revision++
	for i, ch := range changes {
		changes[i].Old, _ = a.view.Manifest.Get(ch.Path)
		if ch.New.Absent() {
			a.view.Manifest.Delete(ch.Path)
		} else {
			a.view.Manifest.Set(ch.Path, manifest.Node{Entry: ch.New, Revision: a.view.Revision})
		}
	}

	c := manifest.Commit{Revision: a.view.Revision, ID: manifest.ChangesetID{Node: "other"}, Changes: changes}
	a.run(Committed{View: a.view, Commits: []manifest.Commit{c}})
	a.pass(5 * time.Second)
}

func (a author) put(p manifest.Path) manifest.Committed {
	return manifest.Committed{Path: p, New: a.look(p).Entry}
}

func TestWebXMLArrivesAfterTheLibrariesOfItsRevision(t *testing.T) {
	const jar, descriptor = "shop/WEB-INF/lib/a.jar", "shop/WEB-INF/web.xml"
	a := newTomcatNode(t)
	a.receive(a.put("shop"), a.put("shop/WEB-INF"), a.put("shop/WEB-INF/lib"))
	library, settings := a.put(jar), a.put(descriptor)
	a.missing, a.slow = pathSet{}, library.New.Digest
	a.missing.add(jar)
	a.missing.add(descriptor)

	a.receive(library, settings)
	if len(a.applied) > 0 {
		t.Fatalf("without the library, the node has written %v", a.applied)
	}
	a.run(Fetched{Have: []manifest.Digest{a.slow}})
	a.pass(2 * time.Second)
	if !slices.Equal(a.applied, []manifest.Path{jar, descriptor}) {
		t.Errorf("the node has written %v", a.applied)
	}
}

func TestAFolderArrivesWhenTheGatewayHasRemovedTheOneOfItsWAR(t *testing.T) {
	a := newTomcatNode(t)
	commit, put := a.receive, a.put

	commit(put("shop"), put("shop/kept.txt"))
	commit(put("shop.war"))
	a.unpacked, a.applied = "shop", nil
	commit(put("shop/beside.txt"))
	if a.loop.works.len() > 0 {
		t.Fatal("the files beside a WAR wait")
	}
	commit(put("shop/new.txt"), manifest.Committed{Path: "shop.war"})
	if slices.Contains(a.applied, "shop/new.txt") || !slices.Contains(a.applied, "shop.war") {
		t.Fatalf("before the gateway's folder is gone, the node has changed %v", a.applied)
	}

	a.unpacked = ""
	a.missing = pathSet{}
	for _, p := range []manifest.Path{"shop", "shop/beside.txt", "shop/kept.txt", "shop/new.txt"} {
		a.missing.add(p)
	}
	a.pass(5 * time.Second)
	if !slices.Contains(a.applied, "shop/new.txt") || !slices.Contains(a.applied, "shop/kept.txt") {
		t.Errorf("the node has written only %v", a.applied)
	}
}

func TestTheLogStaysOutOfAFolderThatTheGatewayFillsFromElsewhere(t *testing.T) {
	a := newTomcatNode(t)
	a.unpacked, a.hasOtherWAR = "ROOT", true

	a.text = map[manifest.Path]string{"ROOT/index.html": "of the cluster"}
	differing := a.put("ROOT/index.html")
	a.text["ROOT/index.html"] = "of the WAR"
	a.receive(a.put("ROOT"), a.put("ROOT/equal.html"), differing)
	for _, p := range []manifest.Path{"ROOT", "ROOT/equal.html"} {
		if _, isHeld := a.loop.notes.get(p); isHeld {
			t.Errorf("%s is held although it equals the cluster's", p)
		}
	}
	if note := a.loop.notes.at("ROOT/index.html"); note.Guard != GuardUnpacked || a.loop.works.len() > 0 {
		t.Errorf("the file has the note %v, and %d paths wait; want it held, and no wait", note, a.loop.works.len())
	}

	a.receive(manifest.Committed{Path: "ROOT/equal.html"}, manifest.Committed{Path: "ROOT/index.html"}, manifest.Committed{Path: "ROOT"})
	if _, isHeld := a.loop.notes.get("ROOT/index.html"); isHeld || len(a.applied) > 0 {
		t.Errorf("after the removal, the file is held: %t, and the node has changed %v; want neither", isHeld, a.applied)
	}
}
