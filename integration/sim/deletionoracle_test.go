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

// commitFiles shows the oracle the next revision of a node that knew revision asOf. It adds the paths that
// begin with "+", and deletes the others.
func (n *node) commitFiles(asOf manifest.Revision, paths ...manifest.Path) {
	o := &n.w.oracle
	o.last++
	c := manifest.Commit{Revision: o.last, ID: manifest.ChangesetID{Node: n.id, Seq: uint64(o.last)}, Time: n.wall()}
	sent := loop.Propose{AsOf: asOf}
	for _, p := range paths {
		file := manifest.Entry{Kind: manifest.File, Digest: manifest.DigestOf([]byte(p))}
		ch := manifest.Committed{Path: p, Old: manifest.Node{Entry: file}}
		if p[0] == '+' {
			ch = manifest.Committed{Path: p[1:], New: file}
		}
		c.Changes, sent.Changes = append(c.Changes, ch), append(sent.Changes, manifest.Change{Path: ch.Path})
	}
	o.deletions.proposals[c.ID] = proposal{sent, n.skew}
	o.deletions.take(n.w, c)
}

func (n *node) commitDeletion(p manifest.Path, asOf manifest.Revision) { n.commitFiles(asOf, p) }

func TestOnlyNewFilesOfTheSameDeploymentReplaceOthers(t *testing.T) {
	for pause, allowed := range map[time.Duration]bool{time.Second: true, 10 * time.Second: false} {
		w := deletionWorld(10)
		n := w.nodes[0]
		n.commitFiles(0, "+v2/a", "+v2/b", "+v2/c")
		w.now = w.now.Add(pause)
		w.oracle.deletions.wrote(n, "a", manifest.Entry{})
		if n.commitFiles(0, "a", "b", "c"); (w.fault == nil) != allowed {
			t.Errorf("after a pause of %v: fault %v, want allowed %v", pause, w.fault, allowed)
		}
	}
}

func TestTheOnlyFileMayBeDeleted(t *testing.T) {
	w := deletionWorld(1)
	if w.nodes[0].commitDeletion("a", 0); w.fault != nil {
		t.Error(w.fault)
	}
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
		w := deletionWorld(3)
		w.nodes[0].commitDeletion("a", 0)
		w.nodes[1].commitFiles(manifest.Revision(asOf), "b", "c")
		if (w.fault == nil) != excused {
			t.Errorf("the second node knew revision %d: fault %v, want excused %v", asOf, w.fault, excused)
		}
	}
}
