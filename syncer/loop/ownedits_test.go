package loop

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// besideGateway returns an author whose gateway judges the CARs. It has edited the first of two.
func besideGateway() (author, manifest.Path) {
	a := newAuthor("wso2", 2)
	a.loop.cfg.WholeOf = func(p manifest.Path, _ *manifest.Manifest) artifact.Whole {
		if !strings.HasSuffix(string(p), ".car") {
			return artifact.Whole{}
		}
		return artifact.Whole{Path: p}
	}

	a.edit(carOf(0, 0), "edited")
	return a, carOf(0, 0)
}

func (a author) edit(p manifest.Path, text string) {
	a.text[p] = text
	a.write(p)
}

func (a author) hasCommitted(p manifest.Path, text string) bool {
	return a.view.Manifest.Entry(p).Digest == manifest.DigestOf([]byte(text))
}

// decide gives one step to the edits of a path among some.
func (a author) decide(edits []artifact.LocalEdit, p manifest.Path, step artifact.Step) {
	decisions := lists.Collect(edits, func(e artifact.LocalEdit) (artifact.Decision, bool) {
		return artifact.Decision{LocalEdit: e, Step: step, Why: "refused"}, e.Path == p
	})
	a.run(Judged{Decisions: decisions})
	a.pass(5 * time.Second)
}

func (a author) answers(p manifest.Path, step artifact.Step) {
	a.decide(a.loop.Outlook().Edits(), p, step)
}

func TestAnEditIsProposedWhenItsGatewayHasLoadedIt(t *testing.T) {
	for step, isUntried := range map[artifact.Step]bool{artifact.Send: false, artifact.SendToTry: true} {
		a, car := besideGateway()
		a.pass(time.Hour)
		if a.hasCommitted(car, "edited") || a.loop.Explain(car).Waits != string(byPoll) {
			t.Fatalf("before the verdict: %+v", a.loop.Explain(car))
		}

		var last Propose
		a.sent = func(p Propose) { last = p }
		a.answers(car, step)
		if !a.hasCommitted(car, "edited") || last.IsUntried != isUntried || len(a.loop.Outlook().Edits()) > 0 {
			t.Errorf("after the step %d, the last proposal is %+v", step, last)
		}
	}
}

func TestAWaitingOrRefusedEditDelaysNoOtherFile(t *testing.T) {
	for _, step := range []artifact.Step{artifact.AwaitPoll, artifact.AwaitStart, artifact.Hold} {
		a, car := besideGateway()
		a.answers(car, step)

		a.edit("upload.png", "new")
		a.edit(carOf(1, 0), "good")
		a.answers(carOf(1, 0), artifact.Send)
		if !a.hasCommitted("upload.png", "new") || !a.hasCommitted(carOf(1, 0), "good") || a.hasCommitted(car, "edited") {
			t.Errorf("beside the step %d, the log is at revision %d", step, a.view.Revision)
		}
	}
}

func TestAVerdictCountsOnlyForItsVersion(t *testing.T) {
	a, car := besideGateway()
	earlier := a.loop.Outlook().Edits()
	a.edit(car, "edited again")

	a.decide(earlier, car, artifact.Send)
	if a.hasCommitted(car, "edited again") || a.hasCommitted(car, "edited") {
		t.Error("a version has left the node without its verdict")
	}
}

func TestARefusedEditIsHeldUntilItRunsOrIsCorrected(t *testing.T) {
	for want, mend := range map[string]func(author, manifest.Path){
		"edited":    func(author, manifest.Path) {},
		"corrected": func(a author, car manifest.Path) { a.edit(car, "corrected") },
	} {
		a, car := besideGateway()
		a.answers(car, artifact.Hold)
		if note := a.loop.Explain(car).Note; note.Guard != GuardGateway || note.Reason.String() != "refused" {
			t.Fatalf("the note is %+v", note)
		}

		mend(a, car)
		a.answers(car, artifact.Send)
		if !a.hasCommitted(car, want) || a.loop.Explain(car).Note.Guard != "" {
			t.Errorf("the %s file is not committed: %+v", want, a.loop.Explain(car))
		}
	}
}

func TestRemovingARefusedEditRetiresNothing(t *testing.T) {
	a, car := besideGateway()
	a.answers(car, artifact.Hold)
	a.remove(car)
	a.pass(time.Minute)
	if !a.has(car) || a.loop.Explain(car).Note.Guard != GuardGateway {
		t.Fatalf("after the removal: %+v", a.loop.Explain(car))
	}

	a.run(Ruling{Verb: Approve})
	a.pass(time.Minute)
	if a.has(car) {
		t.Error("an approved removal is not committed")
	}
}

func TestAnEditThatTheGatewayOverwritesIsPlacedAgain(t *testing.T) {
	a, car := besideGateway()
	a.verdicts = map[manifest.Path]*artifact.Verdict{car: {Fate: artifact.Outdated}}
	a.text[car] = "from its memory"

	var placed []manifest.Digest
	for events := []Event{Hinted{Paths: []manifest.Path{car}, Witnessed: true}}; len(events) > 0 && len(placed) == 0; {
		for _, effect := range a.loop.Handle(a.now, events[0]) {
			if apply, isApply := effect.(Apply); isApply {
				placed = lists.Map(apply.Steps, func(s Step) manifest.Digest { return s.Placed().Digest })
			}
			a.answer(effect)
		}
		events, a.todo = append(events[1:], a.todo...), nil
	}

	if !slices.Equal(placed, []manifest.Digest{manifest.DigestOf([]byte("edited"))}) {
		t.Errorf("the steps place %v", placed)
	}
}

// replaceByFile makes the looks at a path find a file, although its name is that of a directory.
func (a author) replaceByFile(dir manifest.Path, below ...manifest.Path) {
	a.files.add(dir)
	for _, p := range below {
		a.missing.add(p)
	}
	a.run(Hinted{Paths: append(below, dir), Witnessed: true})
}

func judgesEachPath(p manifest.Path, _ *manifest.Manifest) artifact.Whole {
	return artifact.Whole{Path: p}
}

func TestAFileThatReplacesANewFolderWaitsForItsGateway(t *testing.T) {
	a := newAuthor("plain", 1)
	a.loop.cfg.WholeOf = judgesEachPath
	a.write("new/a.xml")
	a.run(Listing{Dirs: []manifest.Path{"new"}})
	a.answers("new/a.xml", artifact.Send) // the folder is needed now, and is not listed yet

	a.replaceByFile("new", "new/a.xml")
	a.run(Listed{Dirs: []manifest.Path{"new"}})
	a.pass(time.Minute)
	if a.has("new") || a.loop.Explain("new").Waits != string(byPoll) {
		t.Errorf("it is committed: %t; %+v", a.has("new"), a.loop.Explain("new"))
	}
}

func TestAChangeBelowARefusedFileBringsItsFolderBack(t *testing.T) {
	a := newAuthor("plain", 0)
	a.loop.cfg.WholeOf = judgesEachPath
	a.replaceByFile("carbonapps")
	a.answers("carbonapps", artifact.Hold)

	var steps []Step
	a.begun = func(e Apply) { steps = append(steps, e.Steps...) }
	a.commitElsewhere("other", manifest.Change{Path: carOf(0, 0), New: a.look(carOf(0, 0)).Entry})
	a.pass(time.Second)
	if len(steps) != 2 || steps[0].Op != PutDir || steps[0].Aside == nil || steps[1].Path != carOf(0, 0) {
		t.Errorf("the steps are %+v", steps)
	}
}

// commitElsewhere commits what the disk of another node has changed.
func (a author) commitElsewhere(node string, changes ...manifest.Change) {
	a.commitElsewhereFor(manifest.Purpose{}, node, changes...)
}

func (a author) commitElsewhereFor(purpose manifest.Purpose, node string, changes ...manifest.Change) {
	a.view.Revision++
	a.view.Manifest = a.view.Manifest.Clone()
	c := manifest.Commit{Revision: a.view.Revision, Time: a.now.UnixNano(), Tree: a.view.Tree, Purpose: purpose}
	c.ID, c.Origin = manifest.ChangesetID{Node: node}, manifest.Origin{Kind: manifest.FromTree}

	for _, ch := range changes {
		old, _ := a.view.Manifest.Get(ch.Path)
		c.Changes = append(c.Changes, manifest.Committed{Path: ch.Path, Old: old, New: ch.New})
		if ch.New.Absent() {
			a.view.Manifest.Delete(ch.Path)
			a.missing.add(ch.Path)
		} else {
			a.view.Manifest.Set(ch.Path, manifest.Node{Entry: ch.New, Revision: c.Revision, Author: node})
		}
	}
	a.run(Committed{View: a.view, Commits: []manifest.Commit{c}})
}

// A gateway with a short poll loads the new version before the guard has judged the deletion of the old one.
func TestALoadedVersionOvertakesNoDeletionThatAwaitsTheGateway(t *testing.T) {
	old, next := carOf(1, 0), carOf(1, 1)
	for name, test := range map[string]struct {
		step     artifact.Step // of the deletion
		versions int
	}{
		"the deletion is sent": {artifact.Send, 1},
		"the deletion is held": {artifact.Hold, 2},
	} {
		t.Run(name, func(t *testing.T) {
			a, _ := besideGateway()
			a.watchVersions(func(app, versions int) {
				if app == 1 && versions != test.versions {
					t.Fatalf("revision %d has %d versions", a.view.Revision+1, versions)
				}
			})

			a.remove(old)
			a.write(next)
			withoutDeletion := a.loop.Outlook().Edits()
			a.decide(withoutDeletion, next, artifact.Send)
			a.decide(withoutDeletion, next, artifact.Send) // a slow round ends after the deletion is listed

			a.answersAll(map[manifest.Path]artifact.Step{old: test.step, next: artifact.Send})
			a.pass(5 * time.Second)
			if !a.has(next) {
				t.Errorf("the new version is not committed: %+v", a.loop.Explain(next))
			}
		})
	}
}

// answersAll gives each listed edit its step in one round, and lets no time pass.
func (a author) answersAll(steps map[manifest.Path]artifact.Step) {
	a.run(Judged{Decisions: lists.Map(a.loop.Outlook().Edits(), func(e artifact.LocalEdit) artifact.Decision {
		return artifact.Decision{LocalEdit: e, Step: steps[e.Path]}
	})})
}

func TestADeletionLeavesAsSoonAsItsGatewayHasAnswered(t *testing.T) {
	a, _ := besideGateway()
	old, next := carOf(1, 0), carOf(1, 1)
	a.remove(old)
	a.write(next)
	a.pass(5 * time.Second)

	var batches [][]manifest.Change
	a.sent = func(p Propose) { batches = append(batches, p.Changes) }
	a.answersAll(map[manifest.Path]artifact.Step{old: artifact.Send, next: artifact.Send})
	if len(batches) != 1 || a.has(old) || !a.has(next) {
		t.Errorf("the proposals are %+v, want one with both versions", batches)
	}
}

// The guard excuses a moved file only for as long as its new name may reach the log.
func TestAFileThatBecameAFolderIsLostIfItsNewNameIsRefused(t *testing.T) {
	for step, isHeld := range map[artifact.Step]bool{artifact.Hold: true, artifact.Send: false} {
		a := newAuthor("plain", 1)
		a.loop.cfg.MaxDelete = manifest.DeleteLimit{Count: 1}
		old, moved, other := manifest.Path("old"), manifest.Path("moved.xml"), carOf(0, 0)
		a.text[moved] = "old"
		a.replaceByFile(old)
		a.pass(time.Hour)

		a.loop.cfg.WholeOf = judgesEachPath
		a.missing.add(old)
		a.write(old)
		a.write(moved)
		a.remove(other)
		a.pass(5 * time.Second)

		a.missing.drop(old)
		a.files.drop(old)
		a.write(old)
		a.answersAll(map[manifest.Path]artifact.Step{old: artifact.Send, moved: step, other: artifact.Send})
		a.pass(5 * time.Second)
		if a.has(other) != isHeld {
			t.Errorf("after the step %d of the new name, the other deletion is %+v", step, a.loop.Explain(other))
		}
	}
}

// sendAll answers each listed edit like a gateway that has loaded it.
func (a author) sendAll() {
	steps := map[manifest.Path]artifact.Step{}
	for _, e := range a.loop.Outlook().Edits() {
		steps[e.Path] = artifact.Send
	}
	a.answersAll(steps)
}

func TestLaterDeletionsDoNotStarveANewFile(t *testing.T) {
	const apps = 80
	a := newAuthor("wso2", apps)
	a.loop.cfg.WholeOf, a.loop.cfg.MaxDelete = judgesEachPath, manifest.DeleteLimit{Count: apps}
	fresh := manifest.Path("carbonapps/fresh_1.0.0.car")
	a.write(fresh)

	for app := range apps {
		a.remove(carOf(app, 0))
		a.pass(800 * time.Millisecond)
		a.sendAll()
	}
	if !a.has(fresh) {
		t.Errorf("it still waits: %+v", a.loop.Explain(fresh))
	}
}

// A command discards only the edits that it concerns, and no later round repeats that.
func TestANewFileIsDiscardedBesideAWaitingDeletion(t *testing.T) {
	a, _ := besideGateway()
	next := carOf(0, 1)
	a.write(next)
	a.remove(carOf(1, 0))
	a.pass(10 * time.Second)

	var steps []Step
	a.begun = func(e Apply) { steps = append(steps, e.Steps...) }
	a.answers(next, artifact.Discard)
	if !slices.ContainsFunc(steps, func(s Step) bool { return s.Path == next }) {
		t.Errorf("the steps are %+v; %+v", steps, a.loop.Explain(next))
	}
}
