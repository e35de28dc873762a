package release

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

type oneViewLog struct {
	Log
	view manifest.View
}

func (l oneViewLog) View(string) (manifest.View, bool) { return l.view, true }

func TestUpcomingEndsOnlyWithARefusalOfTheNewestFiles(t *testing.T) {
	t.Parallel()
	newest, earlier := manifest.New(), manifest.New()
	earlier.Set("d", manifest.Node{Entry: manifest.Entry{Kind: manifest.Dir}, Revision: 6})
	for failed, want := range map[*manifest.Manifest]manifest.Revision{earlier: 20, newest: 0} {
		g := New(Config{Log: oneViewLog{view: manifest.View{Revision: 20, Manifest: newest}}})
		g.refused, g.failed = &Refused{upTo: 6}, failed
		if got := g.Upcoming(); got != want {
			t.Errorf("revision %d is upcoming, want %d", got, want)
		}
	}
}
