package syncer

import (
	"testing"
)

// A node comes back to a cluster that was recovered without it. Files that equal
// the recovered tree count as agreed, and all others are saved as conflicts. The node
// proposes nothing of its own and causes no deletion.
func TestPromise_NoLoss_AReturnersContentGoesAside(t *testing.T) {
	t.Parallel()
	old := newHub()
	b := newBox(t, old, "b")
	b.change = func(c *Config) { c.Generation = 1 }
	b.start()
	for p, content := range map[string]string{
		"same": "same", "lost": "committed in the lost life", "d/deep": "likewise", "differs": "theirs", "back": "still here",
	} {
		b.write(p, content)
		old.committed(t, p, content)
	}
	b.settle()
	b.halt()
	b.write("offline", "edited while away") // no node has committed it
	b.remove("back")

	// The recovered cluster has fewer revisions than this disk has followed.
	h := newHub()
	newBox(t, h, "a")
	h.put(t, "same", "same")
	h.put(t, "differs", "ours")
	h.put(t, "back", "still here")
	b.node.hub = h
	b.change = func(c *Config) { c.Generation, c.Aside = 2, true }
	must(t, b.open().Close()) // this start only writes the new marker
	for range 2 {             // the second start has nothing left to do
		b.start()
		b.has("differs", "ours")
		b.has("same", "same")
		b.has("back", "still here")
		for _, p := range []string{"lost", "d/deep", "d", "offline"} {
			b.gone(p)
		}
		b.settle()
		aside := map[string]string{}
		for _, c := range conflictsOf(t, b) {
			aside[string(c.Path)] = contentOf(t, b, c.ID)
		}
		for p, want := range map[string]string{
			"lost": "committed in the lost life", "d/deep": "likewise", "differs": "theirs", "offline": "edited while away",
		} {
			if aside[p] != want {
				t.Errorf("kept aside for %s: %q, want %q", p, aside[p], want)
			}
		}
		if len(aside) != 4 || h.revision() != 3 {
			t.Errorf("aside %v, revision %d: want 4 and nothing proposed", aside, h.revision())
		}
		b.halt()
	}
	b.start()
	b.write("new", "a day later")
	h.committed(t, "new", "a day later") // the node works like any other again
}

// The node on which the cluster was recovered keeps its knowledge.
func TestTheRecoveredNodesRootIsItsOwn(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "f", "x")
	b.settle()
	b.halt()
	b.write("f", "edited meanwhile")
	b.change = func(c *Config) { c.Generation, c.Since = 2, 1 }
	b.start()
	h.committed(t, "f", "edited meanwhile")
	b.halt()
	b.write("f", "and again")
	b.change = func(c *Config) { c.Generation, c.Since = 2, 2 } // the marker is of the new incarnation
	b.start()
	h.committed(t, "f", "and again")
}
