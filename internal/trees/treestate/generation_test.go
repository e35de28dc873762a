package treestate

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestGeneration(t *testing.T) {
	usable, missing, bare := Sighting{Marker: "a", Usable: true}, Sighting{Marker: "a"}, Sighting{Marker: "a", Bare: true}
	for name, tt := range map[string]struct {
		runs [][]Sighting // of the daemon
		want uint64
	}{
		"a restart":                        {[][]Sighting{{usable}, {usable}}, 1},
		"a mount that comes late":          {[][]Sighting{{usable}, {missing, usable}}, 1},
		"swapped while the daemon runs":    {[][]Sighting{{usable, missing, bare, usable}}, 1},
		"replaced while it is stopped":     {[][]Sighting{{usable}, {missing, bare}, {missing, bare}}, 2},
		"replaced during an upgrade":       {[][]Sighting{{bare}}, 2},
		"replaced, and given a new marker": {[][]Sighting{{usable}, {{Marker: "b", Usable: true}}}, 2},
		"moved away and back":              {[][]Sighting{{usable}, {{Marker: "a", Usable: true, Moved: time.Now()}}}, 2},
	} {
		data, got := t.TempDir(), uint64(0)
		err := os.Mkdir(filepath.Join(data, "trees"), 0o700)
		for _, run := range tt.runs {
			g := Of(data, "server").Generations()
			for i := 0; i < len(run) && err == nil; i++ {
				got, err = g.Observe(func() Sighting { return run[i] })
			}
		}
		if got != tt.want || err != nil {
			t.Errorf("%s: generation %d, want %d: %v", name, got, tt.want, err)
		}
	}
}
