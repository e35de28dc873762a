package syncer

import (
	"reflect"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestHintsComeOnceAndInTheirOrder(t *testing.T) {
	b := newInbox()
	b.hint("c", "a", "b")
	b.hintWitnessed([]manifest.Path{"a", "dir"}, []manifest.Path{"dir"})
	b.hint("a", "dir/x", "c", "d")
	want := []loop.Event{
		loop.Hinted{Paths: []manifest.Path{"a", "dir", "dir/x"}, Witnessed: true},
		loop.Hinted{Paths: []manifest.Path{"c", "b", "d"}},
	}
	if got, _ := b.take(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	b.hint("a")
	if got, _ := b.take(); !reflect.DeepEqual(got, []loop.Event{loop.Hinted{Paths: []manifest.Path{"a"}}}) {
		t.Errorf("the second time: %v", got)
	}
}
