package integration

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// This file compares what each button of the page does to the disks with its preview.

// otherTeams is the file that another team edits meanwhile.
const otherTeams = "other-team.xml"

// previewCheck is an operator in front of a large tree.
type previewCheck struct {
	onCall
	edits *int // of the other team
}

func numberedFile(i int) string { return fmt.Sprintf("apis/%d/api-%05d.xml", i%20, i) }

func TestEachButtonDoesWhatItsPreviewSays(t *testing.T) {
	const files = 20_000
	p := previewCheck{beginOnCall(t), new(0)}
	for i := range files {
		write(t, p.gw1.tree, numberedFile(i), numberedFile(i))
	}
	p.editAsOtherTeam(p.gw1)
	p.gw1.must("wait", "--timeout", "5m")

	p.restoresAWholeAccident(files)
	p.approvesAndReverts()
	p.decidesAboutSavedCopies()
	p.steersRollouts()
	p.drains()
}

func (p previewCheck) editAsOtherTeam(n *node) (content string) {
	*p.edits++
	content = fmt.Sprint("edit ", *p.edits)
	write(p.t, n.tree, otherTeams, content)
	return content
}

// disks returns the content of each file on each node.
func (p previewCheck) disks() (all []map[string]string) {
	for _, n := range p.c.nodes {
		files := map[string]string{}
		err := fs.WalkDir(os.DirFS(n.tree), ".", func(path string, e fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case strings.HasPrefix(path, ".gatesync") && e.IsDir():
				return fs.SkipDir
			case e.IsDir(), strings.HasPrefix(path, ".gatesync"):
				return nil
			}
			content, err := os.ReadFile(filepath.Join(n.tree, path))
			files[path] = string(content)
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a daemon may remove a file meanwhile
			p.t.Fatal(err)
		}
		all = append(all, files)
	}
	return all
}

// preview has the verbs of the listed paths, and the number of further ones.
type preview struct {
	verbs map[string]string
	more  int
}

func (p previewCheck) readPreview(link string) preview {
	p.open("act/" + link)
	const script = `[...document.querySelectorAll("#h-changes + ul > li")].map((li) =>
		li.querySelector(".verb") ? li.querySelector(".verb").innerText + " " + li.querySelector("bdi").textContent : li.innerText).join("\n")`

	shown := preview{verbs: map[string]string{}}
	for line := range strings.Lines(evaluate[string](p.browserTab, script)) {
		words := strings.Fields(line)
		if words[0] == "and" {
			shown.more, _ = strconv.Atoi(strings.ReplaceAll(words[1], ",", "")) // 0 fails the comparison
		} else if words[0] != "discard" { // that is about a saved copy
			shown.verbs[words[1]] = words[0]
		}
	}
	return shown
}

// differences returns an error unless the disks have changed as a preview has said. It leaves out one further file.
func (shown preview) differences(before, after []map[string]string, except string) error {
	changed := map[string]bool{}
	for i := range before {
		for _, path := range slices.Concat(slices.Collect(maps.Keys(before[i])), slices.Collect(maps.Keys(after[i]))) {
			if before[i][path] != after[i][path] && path != except {
				changed[path] = true
			}
		}
	}
	if want := len(shown.verbs) + shown.more; len(changed) != want {
		return fmt.Errorf("%d files have changed, and the preview has %d", len(changed), want)
	}

	for path, verb := range shown.verbs {
		for _, disk := range after {
			_, exists := disk[path]
			if !changed[path] || disk[path] != after[0][path] || exists == (verb == "delete") {
				return fmt.Errorf("the preview says %q about %s, and a node has %q", verb, path, disk[path])
			}
		}
	}
	return nil
}

// compare presses a button, and compares the disks with its preview. If editor is not nil, the other team edits there in between.
func (p previewCheck) compare(link, result string, editor *node) preview {
	p.t.Helper()
	before, shown := p.disks(), p.readPreview(link)
	var except, edit string
	if editor != nil {
		except, edit = otherTeams, p.editAsOtherTeam(editor)
	}

	p.load(http.StatusOK, chromedp.Evaluate[chromedp.Void](`document.querySelector("main button").click()`))
	p.awaitText(".outcome", result)
	eventually(p.t, time.Minute, "the disks follow the preview of "+link, func() error {
		after := p.disks()
		if editor != nil && slices.ContainsFunc(after, func(disk map[string]string) bool { return disk[otherTeams] != edit }) {
			return errors.New("a node lacks the edit of the other team")
		}
		return shown.differences(before, after, except)
	})
	return shown
}

func (p previewCheck) removeOnGW2(from, to int) {
	for i := from; i < to; i++ {
		if err := os.Remove(filepath.Join(p.gw2.tree, numberedFile(i))); err != nil {
			p.t.Fatal(err)
		}
	}
}

func (p previewCheck) awaitHeldOnGW2(want int) {
	eventually(p.t, 2*time.Minute, "gw2 holds the deletions", func() error {
		if held := p.gw2.held(); held != want {
			return fmt.Errorf("it holds %d, want %d", held, want)
		}
		return nil
	})
}

// The first two parts of the accident are below the limit of the guard, and reach all nodes.
func (p previewCheck) restoresAWholeAccident(files int) {
	const part = 600
	for _, from := range []int{0, part} {
		p.removeOnGW2(from, from+part)
		p.gw2.waits()
	}
	p.removeOnGW2(2*part, files/2)
	p.awaitHeldOnGW2(files/2 - 2*part)

	const counts = "10000 of 20001 files disappeared, and all nodes have lost the first 1200"
	if said := p.gw2.must("held"); !strings.Contains(said, counts) {
		p.t.Errorf("the hold says:\n%s", said[:min(len(said), 1000)])
	}
	if said := p.gw1.must("restore", "--node", "gw2", "--dry-run"); !strings.Contains(said, "bring back 1,200 files on all nodes") {
		p.t.Errorf("the command's preview ends with:\n%s", said[max(0, len(said)-200):])
	}
	shown := p.compare("restore?node=gw2&tree=server", "has brought 1,200 files back on all nodes", p.gw3)
	if total := len(shown.verbs) + shown.more; total != files/2 {
		p.t.Errorf("the preview has %d files, want all %d of the accident", total, files/2)
	}
}

func (p previewCheck) approvesAndReverts() {
	p.gw1.must("rules", "set", "guard.max_delete.count=10", "guard.max_delete.percent=0")
	p.gw2.waits()
	p.removeOnGW2(0, 40)
	p.awaitHeldOnGW2(40)
	p.compare("retry?node=gw2&tree=server", "Nothing was done", p.gw3)
	if held := p.gw2.held(); held != 40 {
		p.t.Errorf("after a retry, gw2 holds %d deletions, want all 40", held)
	}

	p.compare("approve?node=gw2&tree=server", "Approved 40 files", p.gw3)
	var approval string
	for line := range strings.Lines(p.gw1.must("log", "-n", "3")) {
		if strings.Contains(line, "approved by") {
			approval = strings.Fields(line)[0]
		}
	}
	p.compare("revert?revision="+approval, "is committed", p.gw3)
}

func (p previewCheck) decidesAboutSavedCopies() {
	used, dropped := numberedFile(100), numberedFile(101)
	p.gw3.waits()
	p.gw3.term()
	for _, path := range []string{used, dropped} {
		write(p.t, p.gw3.tree, path, "of gw3")
		write(p.t, p.gw1.tree, path, "of gw1")
	}
	p.gw1.waits()
	p.gw3.start()

	ids := map[string]string{}
	eventually(p.t, time.Minute, "gw3 has two conflicts, and gw1 hears it", func() error {
		for id, path := range p.gw3.conflicts() {
			ids[path] = id
		}
		if said := p.gw1.ask("conflicts", "--node", "gw3"); len(ids) != 2 || said.code != 0 {
			return fmt.Errorf("it has %v", ids)
		}
		return nil
	})

	p.compare("conflict-restore?node=gw3&id="+ids[used], "is committed", p.gw2)
	p.open("history")
	p.awaitText("main", "a saved copy, used by")
	p.compare("conflict-drop?node=gw3&id="+ids[dropped], "has dropped", p.gw2)
}

// release begins a rollout that stays at gw1.
func (p previewCheck) release(content string) {
	from := tempDir(p.t)
	write(p.t, from, numberedFile(200), content)
	p.gw1.waits()
	p.gw1.must("publish", "--from", from, "--rollout", "canary=1,health_for=1h", "--wait", "none", numberedFile(200))
	p.gw1.waitForFile(numberedFile(200), content)
}

func (p previewCheck) editOnCanary() {
	revision := p.gw1.revision()
	p.editAsOtherTeam(p.gw1)
	eventually(p.t, time.Minute, "the edit on the canary is committed", func() error {
		if p.gw1.revision() == revision {
			return errors.New("there is no new revision")
		}
		return nil
	})
}

func (p previewCheck) steersRollouts() {
	p.release("a risky release")
	p.open("rollouts")
	p.awaitText(`.tiles [data-node="gw1"]`, "not checked")
	p.awaitText(`.tiles [data-node="gw2"]`, "waits for a rollout")
	p.open("file?tree=server&path=" + numberedFile(200))
	p.awaitText(`#everywhere .note[data-node="gw2"]`, "waits for a rollout")

	p.editOnCanary()
	p.compare("rollout-pause?tree=server", "is paused", nil)
	p.confirms("rollout-resume?tree=server", "well", "is resumed")

	const stays = "1 edit made beside the release stays, and goes to all gateways: " + otherTeams
	if said := p.gw1.must("rollout", "abort", "--dry-run"); !strings.Contains(said, stays) {
		p.t.Errorf("the command's preview is:\n%s", said)
	}
	shown := p.compare("rollout-abort?tree=server", stays, nil)
	if want := map[string]string{otherTeams: "stays", numberedFile(200): "change"}; !maps.Equal(shown.verbs, want) {
		p.t.Errorf("the preview of the abort has %v, want %v", shown.verbs, want)
	}
	p.open("")
	p.awaitText("#release", "taken back")

	p.release("a good release")
	p.editOnCanary()
	if shown := p.compare("rollout-finish?tree=server", "is finished", nil); shown.verbs[otherTeams] == "" {
		p.t.Errorf("the preview of the finish has %v, and lacks the edit beside the release", shown.verbs)
	}
	p.open("")
	p.awaitText("#release", "on all nodes")

	p.release("a third release")
	edit := p.editAsOtherTeam(p.gw3)
	p.open("")
	eventually(p.t, time.Minute, "the overview lists the edit that waits on gw3", func() error {
		said := evaluate[string](p.browserTab, `queued.innerText + remarks.innerText`)
		if !strings.Contains(said, "wait for a rollout") || !strings.Contains(said, otherTeams) {
			return errors.New(said)
		}
		return nil
	})

	const follows = "to all gateways: " + otherTeams
	p.open("act/rollout-abort?tree=server")
	p.awaitText("main", follows)
	for _, args := range [][]string{{"abort", "--dry-run"}, {"abort"}} {
		if said := p.gw1.must("rollout", args...); !strings.Contains(said, follows) {
			p.t.Errorf("%q does not name the edit that waits on gw3:\n%s", args, said)
		}
	}
	p.gw1.waitForFile(otherTeams, edit)
}

func (p previewCheck) drains() {
	p.c.waitEqual(time.Minute)
	p.compare("drain?node=gw2", "gw2 is drained", p.gw3)
	p.compare("drain?node=gw3", "gw3 is drained", p.gw2)
	p.open("")
	p.awaitText("h1", "gw2 and gw3 are drained")
	p.open("nodes")
	p.awaitText(`[data-node="gw2"] h3`, "drained")
	p.compare("undrain?node=gw2", "no longer drained", p.gw3)
}
