package loop

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

func TestEachWaitIsExplainedUntilItEnds(t *testing.T) {
	edited, old, next := manyPaths(1)[0], carOf(0, 0), carOf(0, 1)
	edit := func(a author) {
		a.text[edited] = "edited"
		a.write(edited)
	}
	removeAndWrite := func(paths ...manifest.Path) func(author) {
		return func(a author) {
			a.remove(old)
			for _, p := range paths {
				a.write(p)
			}
		}
	}
	tests := []struct {
		name   string
		change func(author)
		path   manifest.Path
		want   string
	}{
		{"a temporary name", func(a author) { a.write("a.xml.tmp") }, "a.xml.tmp", "temporary name"},
		{"a possible successor", func(a author) { a.write(next) }, next, "may replace another file"},
		{"a deletion", removeAndWrite(), old, "has just disappeared"},
		{"a new file after it", removeAndWrite(next), next, `earlier deletions go first; it waits for "` + string(old)},
		{"an edit after it", func(a author) {
			a.remove(old)
			edit(a)
		}, edited, "files have just disappeared"},
		{"a part of a whole save", func(a author) {
			a.verdicts = map[manifest.Path]*artifact.Verdict{}
			a.judge(artifact.WholeSave, []manifest.Path{edited, next})
			a.verdicts[next].HasRival = true
			edit(a)
		}, edited, `other files of its change; it waits for "` + string(next)},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			a := newAuthor("wso2", 1)
			before := a.view.Revision
			test.change(a)

			if got := a.loop.Explain(test.path).Waits; !strings.Contains(got, test.want) {
				t.Errorf("Explain says %q, want %q", got, test.want)
			}
			if got := a.loop.Unfinished([]manifest.Path{test.path}).Why; !strings.Contains(got, test.want) {
				t.Errorf("Unfinished says %q, want %q", got, test.want)
			}

			a.pass(TemporaryDelay)
			if left := a.loop.Explain(test.path); left.Working || left.Waits != "" || a.view.Revision != before+1 {
				t.Errorf("after %d revisions: %+v", a.view.Revision-before, left)
			}
		})
	}
}

func TestAnOpenSaveIsExplainedAlsoDuringALook(t *testing.T) {
	a, parts := savingNode()
	a.loop.Handle(a.now, Hinted{Paths: parts}) // these looks are not answered

	for _, p := range parts {
		if got := a.loop.Explain(p).Waits; got != string(byOpenSave) {
			t.Errorf("%s: %q", p, got)
		}
	}
	if first := a.loop.FirstWait(); first != (Trouble{"new-part.xml", string(byOpenSave)}) {
		t.Errorf("the first wait is %+v", first)
	}
}

func TestNoCommandIsSaidToWaitForATemporaryName(t *testing.T) {
	a := newAuthor("wso2", 1)
	a.write("a.xml.tmp")
	if first := a.loop.FirstWait(); first != (Trouble{}) {
		t.Errorf("the first wait is %+v", first)
	}
}

func TestATemporaryNameDoesNotHideAFailedLook(t *testing.T) {
	const p, why = "a.xml.tmp", "permission denied"
	a := newAuthor("wso2", 1)
	a.write(p)
	if got := a.loop.Explain(p).Why; got != string(byTemporaryName) {
		t.Errorf("while it is delayed: %q", got)
	}

	a.loop.Handle(a.now, Hinted{Paths: []manifest.Path{p}})
	a.loop.Handle(a.now, Looked{Observations: []Observation{{Path: p, Result: Unreadable, Why: why}}})
	if got := a.loop.Explain(p).Why; got != why {
		t.Errorf("after the look: %q, want %q", got, why)
	}
}

// The guard judges the first deletion while the second new file waits for its own.
func TestANewFileDoesNotGoWithTheDeletionOfAnother(t *testing.T) {
	a := newAuthor("wso2", 4)
	a.watchVersions(func(app, versions int) {
		if versions != 1 {
			t.Fatalf("revision %d has %d versions of application %d", a.view.Revision+1, versions, app)
		}
	})

	for app := range a.apps {
		a.write(carOf(app, 1))
		a.pass(500 * time.Millisecond)
		a.remove(carOf(app, 0))
		a.pass(700 * time.Millisecond)
	}
	a.pass(time.Second)
	if !a.has(carOf(a.apps-1, 1)) {
		t.Error("the last file is not committed")
	}
}

func TestManualListsTheReasonsToWait(t *testing.T) {
	source, err := os.ReadFile("waits.go")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}

	rows := regexp.MustCompile(`(?m)^\t\t\{\w+, (\w+), `).FindAllStringSubmatch(string(source), -1)
	if len(rows) == 0 {
		t.Fatal("waits.go has no reasons")
	}
	for _, row := range rows {
		if !strings.Contains(string(page), "| `"+row[1]+"` |") {
			t.Errorf("the table in syncer/DESIGN.md lacks %s", row[1])
		}
	}
}
