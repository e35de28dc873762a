package sim

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// deletionWorld returns a world with two nodes and a tree of some files, of which a node may delete two.
func deletionWorld(files int) *world {
	w := newWorld(Options{Limit: manifest.DeleteLimit{Count: 2}})
	w.newNode()
	w.newNode()
	w.oracle.deletions.sizes = []treeSize{{w.now, files}}
	return w
}

// commitDeletion shows the oracle the next revision, in which a node that knew revision asOf deletes a file.
func (n *node) commitDeletion(p manifest.Path, asOf manifest.Revision) {
	o := &n.w.oracle
	o.last++
	id := manifest.ChangesetID{Node: n.id, Seq: uint64(o.last)}
	old := manifest.Node{Entry: manifest.Entry{Kind: manifest.File, Digest: manifest.DigestOf([]byte(p))}}
	o.deletions.proposals[id] = proposal{loop.Propose{AsOf: asOf, Changes: []manifest.Change{{Path: p}}}, n.skew}
	o.deletions.take(n.w, manifest.Commit{Revision: o.last, ID: id, Time: n.wall(), Changes: []manifest.Committed{{Path: p, Old: old}}})
}

func TestRestartExcusesOnlyTheDeletionsThatItHides(t *testing.T) {
	for skew, allowed := range map[time.Duration]int{0: 0, time.Second: 0, time.Hour: 2} {
		w := deletionWorld(10)
		n := w.nodes[0]
		n.start()
		n.commitDeletion("a", 0)
		n.commitDeletion("b", 0)
		n.skew = skew
		w.oracle.deletions.restarted(n)
		passed := 0
		for _, p := range []manifest.Path{"c", "d", "e", "f"} {
			if n.commitDeletion(p, 0); w.fault == nil {
				passed++
			}
		}
		if passed != allowed {
			t.Errorf("clock moved by %v: %d deletions pass after the restart, want %d", skew, passed, allowed)
		}
	}
}

func TestEmptyTreeIsExcusedOnlyByAnUnknownDeletion(t *testing.T) {
	for asOf, excused := range []bool{true, false} {
		w := deletionWorld(2)
		w.nodes[0].commitDeletion("a", 0)
		w.nodes[1].commitDeletion("b", manifest.Revision(asOf))
		if (w.fault == nil) != excused {
			t.Errorf("the second node knew revision %d: fault %v, want excused %v", asOf, w.fault, excused)
		}
	}
}
