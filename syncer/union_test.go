package syncer

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestUnionHasEachPathOnceAndInOrder(t *testing.T) {
	committed := manifest.New()
	for _, p := range []manifest.Path{"0", "a", "a/gone", "a.xml", "b"} {
		committed.Set(p, manifest.Node{})
	}
	got := union([]manifest.Path{"a", "a/new", "a.xml", "z"}, committed.All)
	if want := []manifest.Path{"0", "a", "a/gone", "a/new", "a.xml", "b", "z"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
