package rules

import (
	"reflect"
	"testing"
)

func TestAChangeKeepsWhatWasSetSince(t *testing.T) {
	before := Set{Ignore: {"a", "b"}, Canary: {"1"}, Step: {"1"}, Touch: {"on"}}
	after := Set{Ignore: {"b", "lost"}, Canary: {"2"}, Step: {"2"}}
	since := Set{Ignore: {"a", "b", "later"}, Canary: {"1"}, Step: {"3"}, Touch: {"on"}, Busy: {"later"}}

	want := Set{Ignore: {"b", "later", "lost"}, Canary: {"2"}, Step: {"3"}, Busy: {"later"}}
	if got := since.WithChange(before, after); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
