package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/trees/relocate"
)

// move runs the command, which must succeed.
func (n *node) move(args ...string) (res relocate.Result) {
	n.t.Helper()
	if err := json.Unmarshal([]byte(n.must("move", append(args, "--json", "--timeout", "60s")...)), &res); err != nil {
		n.t.Fatal(err)
	}
	return res
}

func (n *node) refusesMove(why string, args ...string) {
	n.t.Helper()
	for _, flags := range [][]string{{"--dry-run"}, nil} {
		if a := n.ask("move", append(flags, args...)...); a.code != 1 || !strings.Contains(a.stderr, why) {
			n.t.Errorf("move %v %v must be refused with %q: %+v", flags, args, why, a)
		}
	}
}

// awaitFiles waits until the directories have these files. An empty content means that there is no file.
func awaitFiles(t *testing.T, want map[string]string, dirs ...string) {
	t.Helper()
	eventually(t, 20*time.Second, "the files arrive", func() error {
		for _, dir := range dirs {
			for path, text := range want {
				if got, _ := os.ReadFile(filepath.Join(dir, path)); string(got) != text {
					return fmt.Errorf("%s/%s is %q, want %q", dir, path, got, text)
				}
			}
		}
		return nil
	})
}

// A tree moves to a new directory, into the directory of another node and back, while its gateway writes.
func TestMoveLosesNoWrite(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	n, mate, other := c.nodes[0], c.nodes[1], c.nodes[2]
	want := map[string]string{"api/a.xml": "a", "gone.xml": "gone", "open.xml": "begun"}
	for path, text := range want {
		write(t, n.tree, path, text)
	}
	c.waitEqual(30 * time.Second)
	open, err := os.OpenFile(filepath.Join(n.tree, "open.xml"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	stop, written := make(chan struct{}), make(chan map[string]string)
	go func() {
		files := map[string]string{}
		for i := 0; ; i++ {
			path := fmt.Sprintf("api/%d.xml", i)
			if os.WriteFile(filepath.Join(n.tree, path), []byte(path), 0o644) == nil {
				files[path] = path
			}
			select {
			case <-stop:
				written <- files
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	}()
	first := filepath.Join(c.dir, "first")
	if _, err := open.WriteString(" and"); err != nil {
		t.Fatal(err)
	}
	var res relocate.Result
	a := n.ask("move", first, "--json")
	if err := json.Unmarshal([]byte(a.stdout), &res); err != nil || a.code != 1 || !strings.Contains(a.stderr, `"open.xml": keep that`) {
		t.Fatalf("a move that leaves an open file behind must say so: %+v, %v", a, err)
	}
	if target, _ := os.Readlink(n.tree); target != first || res.Method != relocate.ByExchange || res.From != n.tree+".before-move" {
		t.Errorf("the path leads to %q after %+v", target, res)
	}
	_, err = open.WriteString(" ended")
	if err = errors.Join(err, open.Close()); err != nil {
		t.Fatal(err)
	}
	want["open.xml"] = "begun and ended"
	awaitFiles(t, map[string]string{"open.xml": want["open.xml"]}, other.tree)
	if res := n.move(mate.tree); !slices.Equal(res.SharedWith, []string{mate.name}) {
		t.Errorf("the move into a shared directory: %+v", res)
	}
	remove(t, other.tree, "gone.xml")
	write(t, other.tree, "api/a.xml", "newer")
	want["gone.xml"], want["api/a.xml"] = "", "newer"
	awaitFiles(t, want, n.tree)
	n.move("--back") // its old files undo nothing
	close(stop)
	maps.Copy(want, <-written)
	n.kill()
	n.start()
	awaitFiles(t, want, first, mate.tree, other.tree)
	for _, each := range c.nodes {
		if conflicts, held := each.conflicts(), each.held(); len(conflicts) > 0 || held > 0 {
			t.Errorf("%s has copies %v and %d held paths", each.name, conflicts, held)
		}
	}
}

// A move brings local files along, runs apply, keeps a hold and a refused edit, and overwrites nothing foreign.
func TestMoveOfOneNode(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	n := c.add()
	n.opts = ",ignore=*.key"
	dir, foreign, applied := filepath.Join(c.dir, "new"), filepath.Join(c.dir, "foreign"), filepath.Join(c.dir, "applied")
	write(t, n.tree, "conf/a.xml", "a")
	write(t, n.tree, "conf/tls.key", "secret")
	write(t, n.tree, "conf/old.key", "old")
	write(t, foreign, "theirs", "theirs")
	write(t, filepath.Dir(n.tree), "outside", "outside")
	if err := os.Symlink("../outside", filepath.Join(n.tree, "link")); err != nil {
		t.Fatal(err)
	}
	n.must("init", c.joinFlags(n)...)
	hooks := `{apply: "sh -c 'readlink -f {dir} > ` + applied + `'", check: "sh -c '! grep -q bad {dir}/conf/a.xml'"}`
	n.settings("    preset:", "    hooks: "+hooks+"\n    preset:")
	n.start()
	n.waits()

	n.refusesMove("nothing is overwritten", foreign)
	n.refusesMove("lie in one another", filepath.Join(n.tree, "below"))
	n.refusesMove("lie in one another", filepath.Join(n.data, "below"))
	n.refusesMove("has never moved", "--back")
	n.refusesMove("not to the tree's directory", "--link", foreign, dir)
	if res := n.move("--dry-run", dir); res.Moved || res.To != dir {
		t.Errorf("the dry run: %+v", res)
	}
	if _, err := os.Lstat(dir); err == nil {
		t.Error("the dry run has made the directory")
	}

	write(t, n.tree, "conf/a.xml", "bad")
	n.waitHeld(20 * time.Second)
	if res := n.move(dir); !slices.Equal(res.Conflicts, []string{"conf/a.xml"}) || len(n.conflicts()) != 1 {
		t.Errorf("the refused edit is not saved: %+v", res)
	}
	if err := checkFile(c.dir, "applied", dir+"\n"); err != nil {
		t.Error(err)
	}
	awaitFiles(t, map[string]string{"conf/a.xml": "a", "conf/tls.key": "secret", "link": "outside"}, dir)

	n.must("hold", "server")
	write(t, n.tree, "waits.xml", "waits")
	revision := n.revision()
	if err := os.Remove(filepath.Join(n.tree, "conf/old.key")); err != nil {
		t.Fatal(err)
	}
	if res := n.move("--back"); res.Carried != 1 || n.revision() != revision || len(n.conflicts()) != 1 {
		t.Errorf("the move of a held tree: %+v", res)
	}
	if keys, _ := filepath.Glob(filepath.Join(n.tree, "conf/*.key")); len(keys) != 1 {
		t.Errorf("after one of two ignored files was deleted, the former directory has %q", keys)
	}
	n.must("hold", "--end", "server")
	n.waits()
	if got := n.must("cat", fmt.Sprintf("%d:waits.xml", n.revision())); got != "waits" {
		t.Errorf("the edit that has waited is %q", got)
	}
}

// Ignored files are in no history, so a move must keep each version that was written. The node leaves a
// shared directory while its gateway writes such files, and returns after edits on both sides.
func TestMoveKeepsIgnoredFiles(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	mate := c.add()
	mate.opts = ",ignore=*.key"
	mate.must("init", c.joinFlags(mate)...)
	mate.start()
	n := c.join() // it takes the cluster's patterns
	for _, name := range []string{"a.xml", "ours.key", "theirs.key", "both.key"} {
		write(t, mate.tree, name, "old")
	}
	awaitFiles(t, map[string]string{"a.xml": "old"}, n.tree)
	n.move(mate.tree)

	stop, written := make(chan struct{}), make(chan map[string]string)
	go func() {
		for files := map[string]string{}; ; {
			if name := fmt.Sprint(len(files), ".key"); os.WriteFile(filepath.Join(n.tree, name), []byte(name), 0o644) == nil {
				files[name] = name
			}
			select {
			case <-stop:
				written <- files
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	}()
	local := filepath.Join(c.dir, "local")
	n.move(local)
	close(stop)
	awaitFiles(t, <-written, local)

	write(t, local, "ours.key", "ours")
	write(t, mate.tree, "theirs.key", "theirs")
	write(t, mate.tree, "both.key", "earlier")
	write(t, local, "both.key", "later")
	if err := os.Chtimes(filepath.Join(local, "both.key"), time.Time{}, time.Now().Add(time.Second)); err != nil {
		t.Fatal(err)
	}
	if res := n.move("--back"); !slices.Equal(res.Conflicts, []string{"both.key"}) {
		t.Fatalf("the move back: %+v", res)
	}
	awaitFiles(t, map[string]string{"ours.key": "ours", "theirs.key": "theirs", "both.key": "later"}, n.tree)
	ids := slices.Collect(maps.Keys(n.conflicts()))
	if len(ids) != 1 || !strings.Contains(n.must("conflicts", "show", ids[0]), "earlier") {
		t.Errorf("the conflicts %q lack the earlier version", ids)
	}
}

// A stopped node would take older files in its directory for edits, and so undo commits.
func TestHeldTreeDoesNotFillDirectoryOfStoppedNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	n, mate := c.nodes[0], c.nodes[1]
	write(t, n.tree, "a.xml", "old")
	c.waitEqual(30 * time.Second)
	n.must("hold", "server")
	write(t, c.nodes[2].tree, "a.xml", "new")
	awaitFiles(t, map[string]string{"a.xml": "new"}, mate.tree)
	mate.kill()
	eventually(t, 30*time.Second, "the node counts as stopped", func() error {
		a := n.ask("move", "--dry-run", mate.tree)
		if strings.Contains(a.stderr, "is shared with") || strings.Contains(a.stderr, "has not read") {
			return errors.New(a.stderr)
		}
		return nil
	})
	n.refusesMove("of a node that does not run", mate.tree)
	n.must("hold", "--end", "server")
	awaitFiles(t, map[string]string{"a.xml": "new"}, n.tree)
	n.move(mate.tree)
}

func TestMoveFailsForAnUnhealthyGatewayAndNotForAStoppedOne(t *testing.T) {
	t.Parallel()
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
	}))
	defer gateway.Close()

	c := newCluster(t, 1)
	n := c.nodes[0]
	write(t, n.tree, "a.xml", "a")
	n.hooks(fmt.Sprintf(`{health: %q, health_within: 1s}`, gateway.URL))
	requireAnswer(t, n.ask("move", filepath.Join(c.dir, "first")), 1, "health")

	gateway.Close()
	if res := n.move(filepath.Join(c.dir, "second")); !res.Moved || !res.GatewayStopped {
		t.Errorf("the move beside a stopped gateway: %+v", res)
	}
}
