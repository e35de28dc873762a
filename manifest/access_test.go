package manifest

import (
	"testing"
	"unsafe"
)

func TestAccountsCostNoMemory(t *testing.T) {
	if size := unsafe.Sizeof(Node{}); size > 96 {
		t.Errorf("a node has %d bytes", size)
	}
}

func TestMergeKeepsAGroupUnderNewContent(t *testing.T) {
	a := Entry{Kind: File, Mode: 0o640, Digest: Digest{1}}.WithAccounts("", "~root")
	regrouped, edited := a.WithAccounts("", "web"), a
	edited.Digest = Digest{2}
	for _, sides := range [][2]Entry{{regrouped, edited}, {edited, regrouped}} {
		got, ok := Merge(Views{Ancestor: Node{Entry: a, Revision: 1}, Disk: sides[0], Committed: Node{Entry: sides[1], Revision: 2}})
		if !ok || got != edited.WithAccounts("", "web") {
			t.Errorf("merged: %#v, %v", got, ok)
		}
	}
}
