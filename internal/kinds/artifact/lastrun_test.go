package artifact

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestARefusedFileNamesTheVersionThatRanInItsPlace(t *testing.T) {
	var m RunMemory
	m.Note(Report{Running: map[manifest.Path]string{"a.war": "a", "shop##1.war": "s1", "old.car": "o", "pay_1.0.car": "p"}})
	m.Note(Report{Running: map[manifest.Path]string{"shop##2.war": "s2", "pay_1.0.car": "p"}})

	for refused, want := range map[string]Version{
		"a.war":       {"a.war", "a"},
		"shop##3.war": {"shop##2.war", "s2"},
		"new.car":     {"old.car", "o"},
		"pay_2.0.car": {}, // the other version still runs
		"first.war":   {},
	} {
		r := Report{Running: map[manifest.Path]string{"pay_1.0.car": "p"}}
		r.Items = []Item{{Path: refused, State: Refused}}
		r.Outages = []Outage{{Path: "new.car", Earlier: "old.car"}}
		m.Note(r)
		if got := r.Items[0].LastRun; got != want {
			t.Errorf("%s: got %v, want %v", refused, got, want)
		}
	}
}
