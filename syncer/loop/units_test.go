package loop

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// countBatches returns the sizes of the batches from now on.
func (a *author) countBatches() *[]int {
	sizes := new([]int)
	a.sent = func(p Propose) { *sizes = append(*sizes, len(p.Changes)) }
	return sizes
}

func TestManyDeletionsAreOneRevision(t *testing.T) {
	const apps, deleted = 3000, 850
	for name, limit := range map[string]manifest.DeleteLimit{"within the limit": {Count: apps}, "approved": {Count: 20}} {
		a := newAuthor("wso2", apps)
		a.loop.cfg.MaxDelete = limit
		sizes := a.countBatches()

		for app := range deleted {
			a.remove(carOf(app, 0))
		}
		a.pass(time.Minute)
		a.run(Ruling{Verb: Approve})
		a.pass(time.Minute)

		if len(*sizes) != 1 || (*sizes)[0] != deleted {
			t.Errorf("%s: the batches have %v changes, want one with %d", name, *sizes, deleted)
		}
	}
}

func TestAUnitWaitsForItsLastEdit(t *testing.T) {
	a, _ := besideGateway()
	old, next := carOf(1, 0), carOf(1, 1)
	a.remove(old)
	a.write(next)
	a.pass(5 * time.Second)
	sizes := a.countBatches()

	decide := func(edits []artifact.LocalEdit) {
		a.run(Judged{Decisions: lists.Collect(edits, func(e artifact.LocalEdit) (artifact.Decision, bool) {
			return artifact.Decision{LocalEdit: e, Step: artifact.Send, Unit: 1}, e.Path == old || e.Path == next
		})})
		a.pass(5 * time.Second)
	}

	earlier := a.loop.Outlook().Edits()
	a.edit(next, "written again")
	decide(earlier)
	if len(*sizes) > 0 {
		t.Fatalf("batches of %v changes follow a verdict about an earlier version, want none", *sizes)
	}

	decide(a.loop.Outlook().Edits())
	if len(*sizes) != 1 || a.has(old) || !a.has(next) {
		t.Errorf("the batches have %v changes, want one with both versions", *sizes)
	}
}

func TestASlowAccidentIsHeldWhole(t *testing.T) {
	const deleted = 6
	a := newAuthor("wso2", 10)
	a.loop.cfg.WholeOf, a.loop.cfg.MaxDelete = judgesEachPath, manifest.DeleteLimit{Count: deleted - 1}
	for app := range deleted {
		a.remove(carOf(app, 0))
		a.pass(3 * time.Second)
		a.answers(carOf(app, 0), artifact.AwaitSuccessor)
	}

	if held := a.loop.Status().Noted[GuardMassDelete]; len(held) != deleted {
		t.Errorf("the guard holds %v, want all %d deletions", held, deleted)
	}
}
