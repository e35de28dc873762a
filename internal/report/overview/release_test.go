package overview

import (
	"context"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
)

// logSource is a Source that only has commits, the oldest first.
type logSource struct {
	Source
	commits []manifest.Commit
}

func (l *logSource) Status(context.Context) (status.Status, error) {
	revision := uint64(len(l.commits))
	return status.Status{Revision: revision, Members: []status.MemberStatus{{Name: "gw1", Alive: true, Applied: revision}}}, nil
}

func (l *logSource) Latest(_ context.Context, limit int) ([]manifest.Commit, error) {
	newest := slices.Clone(l.commits[max(0, len(l.commits)-limit):])
	slices.Reverse(newest)
	return newest, nil
}

func (l *logSource) add(times int, kind manifest.OriginKind, takesBack manifest.Revision) {
	for range times {
		revision := manifest.Revision(len(l.commits) + 1)
		l.commits = append(l.commits, manifest.Commit{Revision: revision, Origin: manifest.Origin{Kind: kind}, TakesBack: takesBack})
	}
}

func TestTheLastReleaseOutlastsLaterEdits(t *testing.T) {
	log := &logSource{}
	g := Gatherer{Source: log}
	expect := func(number uint64, state string) {
		t.Helper()
		o, err := g.Gather(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if r := o.Release; r == nil || r.Number != number || r.State.Says != state {
			t.Errorf("the last release is %+v, want revision %d as %q", r, number, state)
		}
	}

	log.add(1, manifest.FromAPI, 0)
	log.add(2*maxRevisions, manifest.FromTree, 0)
	expect(1, "on all nodes")

	failed := uint64(len(log.commits) + 1)
	log.add(1, manifest.FromAPI, 0)
	log.add(1, manifest.FromAPI, manifest.Revision(failed))
	expect(failed, "taken back")

	log.add(2*releaseSearch, manifest.FromTree, 0)
	expect(failed, "taken back")
}
