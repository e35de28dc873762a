package relocate

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestMirrorDropsOnlyWhatWasDeleted(t *testing.T) {
	both := listing{local: []manifest.Path{"a", "b"}, hasFiles: true}
	lacksB := listing{local: []manifest.Path{"a"}, hasFiles: true, stale: []manifest.Path{"b"}}
	none, damaged := listing{stale: both.local}, lacksB
	damaged.incomplete = true
	for name, test := range map[string]struct {
		passes []listing
		outage bool // after the first pass
		want   []manifest.Path
	}{
		"deleted":                   {passes: []listing{both, lacksB, lacksB}, want: lacksB.stale},
		"missing for a moment":      {passes: []listing{both, lacksB, both, lacksB}},
		"missing at the start":      {passes: []listing{lacksB, lacksB, lacksB}},
		"missing after an outage":   {passes: []listing{both, lacksB, lacksB, lacksB}, outage: true},
		"lost with committed files": {passes: []listing{both, damaged, lacksB, lacksB}},
		"all are lost, one by one":  {passes: []listing{both, lacksB, none, none, lacksB, lacksB}},
	} {
		var m mirror
		var got, deleted []manifest.Path
		now := opening{finding: 1}
		for _, found := range test.passes {
			m, deleted = m.next(now, found)
			if got = append(got, deleted...); test.outage {
				now.finding = 2
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: drops %q, want %q", name, got, test.want)
		}
	}
}
