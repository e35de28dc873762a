package release

import (
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/testbed/poll"
	"github.com/gatesync/gatesync/manifest"
)

// waive adds a revision without changes that was committed with --no-check.
func (l *fakeLog) waive() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.view.Revision++
	l.commits = append(l.commits, manifest.Commit{Revision: l.view.Revision, Tree: tree, Unchecked: true})
	for ch := range l.news {
		await.Signal(ch).Send()
	}
}

func TestUncheckedRevisionFreesABlockedNode(t *testing.T) {
	log := newLog()
	g, _ := begin(t, log, config.Hooks{Check: noBad}, 0)
	log.commit("other", "a", "bad")
	poll.Until(t, "the check refuses", refuses(g, 1, "bad"))
	log.waive()
	if rev, why := g.Obstacle(); rev != 0 {
		t.Errorf("revision %d is still an obstacle: %s", rev, why)
	}
	poll.Until(t, "the files are released", func() bool { return g.at() == 2 && g.Status().Refused == nil })
	log.commit("other", "b", "good")
	poll.Until(t, "the next revision is checked again", refuses(g, 3, "bad"))
}

func TestLateNodeTakesTheUncheckedRevisionAndNoLaterOne(t *testing.T) {
	log := newLog()
	log.commit("other", "a", "bad")
	log.waive()
	log.commit("other", "b", "bad too")
	g, _ := begin(t, log, config.Hooks{Check: noBad}, 0)
	poll.Until(t, "the later revision is refused", refuses(g, 3, "bad"))
	if g.at() != 2 {
		t.Errorf("revision %d is released, want 2", g.at())
	}
}
