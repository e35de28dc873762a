package standby

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestOnlyRevisionsOfTheTreeCountAsAChange(t *testing.T) {
	first := manifest.New()
	edited := first.Clone()
	edited.Set("d", manifest.Node{Entry: manifest.Entry{Kind: manifest.Dir}})
	var c lastChange
	for i, want := range []lastChange{{1, nil}, {2, first}, {2, first}, {4, first.Clone()}, {5, edited}, {5, edited}, {7, first}} {
		if c = c.next(TreeFacts{Revision: manifest.Revision(i + 1), Manifest: want.tree}); c != want {
			t.Errorf("after revision %d the last change is %d, want %d", i+1, c.revision, want.revision)
		}
	}
}
