package release

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/gatesync/gatesync/config"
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

func TestOnlyARefusalMakesATreeStay(t *testing.T) {
	t.Parallel()
	for unreachable, want := range map[bool]string{true: "", false: "its check refuses revision 2"} {
		log := newLog()
		log.commit("other", "api/a.xml", "<api/>")
		log.commit("other", "synapse-configs/default/api/b.xml", "<api")
		log.missing[manifest.DigestOf([]byte("<api"))] = unreachable
		g := New(Config{
			Log: log, Hooks: config.Hooks{Check: "gatesync probe synapse {dir}"}, Content: log.open, Has: log.has,
			Path: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
			Fetch: func(context.Context, []manifest.BlobRef, manifest.Bases, func(manifest.Digest, error)) error {
				return errors.New("no member answers")
			},
		})
		if g.begin(1); g.advance(t.Context(), false) || g.Stays() != want {
			t.Errorf("the tree is at revision %d and stays because %q, want 1 and %q", g.at(), g.Stays(), want)
		}
	}
}
