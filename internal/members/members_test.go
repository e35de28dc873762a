package members

import (
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

// A node that has not read the log to its end cannot know all members. It refuses
// the nodes that it knows to be removed.
func TestARemovedNodeIsRefusedBeforeTheLogIsRead(t *testing.T) {
	n := &Members{}
	if !n.Is("n-1") {
		t.Error("before the log is open, n-1 is refused")
	}
	set := &memberSnapshot{ids: map[cluster.NodeID]bool{"n-1": true}, removed: func(id cluster.NodeID) bool { return id == "n-3" }}
	n.known.Store(set)
	if !n.Is("n-1") || !n.Is("n-2") || n.Is("n-3") {
		t.Errorf("n-1 %v, n-2 %v, n-3 %v", n.Is("n-1"), n.Is("n-2"), n.Is("n-3"))
	}
	whole := *set
	whole.whole = true
	n.known.Store(&whole)
	if !n.Is("n-1") || n.Is("n-2") || n.Is("n-3") {
		t.Errorf("with the whole log: n-1 %v, n-2 %v, n-3 %v", n.Is("n-1"), n.Is("n-2"), n.Is("n-3"))
	}
}
