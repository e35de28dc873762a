package release

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/testbed/poll"
	"github.com/gatesync/gatesync/manifest"
)

func TestTheWayBackAfterAReloadThatCannotFail(t *testing.T) {
	log := newLog()
	liveTypo := filepath.Join(t.TempDir(), "typo")
	g, _ := begin(t, log, config.Hooks{Check: "test ! -e " + liveTypo, Apply: "true"}, 0)
	for i, text := range []string{"one", "typo"} {
		rev := manifest.Revision(i + 1)
		log.commit("other", "a", text)
		poll.Until(t, "it is released", func() bool { return g.at() == rev })
		g.Placed()
		poll.Until(t, "it counts as healthy", func() bool { return g.record().Healthy.Revision == rev })
	}

	if err := os.WriteFile(liveTypo, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := g.Permit(t.Context(), []manifest.Change{log.edit("a", "new")}); !errors.Is(err, ErrRefused) {
		t.Errorf("a file that has never run: %v", err)
	}
	if err := g.Permit(t.Context(), []manifest.Change{log.edit("a", "one")}); err != nil {
		t.Fatalf("the way back: %v", err)
	}

	log.commit("other", "a", "one")
	poll.Until(t, "3 is released", func() bool { return g.at() == 3 })
}

func TestTheWayBackAfterARestart(t *testing.T) {
	log := newLog()
	log.commit("other", "a", "one")
	log.commit("other", "a", "typo")
	g, _ := begin(t, log, config.Hooks{Check: "false"}, 2)
	poll.Until(t, "2 is released", func() bool { return g.at() == 2 })
	if err := g.Permit(t.Context(), []manifest.Change{log.edit("a", "one")}); !errors.Is(err, ErrRefused) {
		t.Errorf("a new commit of files that may never have run: %v", err)
	}

	log.commit("other", "a", "new")
	poll.Until(t, "3 is refused", refuses(g, 3, ""))
	log.commit("other", "a", "one")
	poll.Until(t, "4 is released", func() bool { return g.at() == 4 })
}

func TestACheckThatPassesThePresentFilesRefusesOlderOnes(t *testing.T) {
	log := newLog()
	log.commit("other", "a", "bad")
	log.commit("other", "a", "one")
	g, _ := begin(t, log, config.Hooks{Check: noBad}, 2)
	log.commit("other", "a", "bad")
	poll.Until(t, "3 is refused", refuses(g, 3, "a:bad"))
}
