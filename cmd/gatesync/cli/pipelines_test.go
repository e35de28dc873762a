package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/report/notify"
	"github.com/gatesync/gatesync/internal/testbed/output"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/status"
)

// pipelineNode is a daemon in this process, which a test uses through its commands.
type pipelineNode struct {
	t          testing.TB
	data, tree string
	stop       func()
}

// newPipelineNode makes and starts a node. how is `init`, or `join` with its arguments.
func newPipelineNode(t testing.TB, name string, how ...string) *pipelineNode {
	n := &pipelineNode{t: t, data: filepath.Join(t.TempDir(), "d"), tree: t.TempDir()}
	n.must(append(how, "--name", name, "--listen", "127.0.0.1:0", "--http=", "--tree", "server="+n.tree)...)
	n.start()
	return n
}

// background runs a command until stop is called.
func (n *pipelineNode) background(args ...string) (out *output.Buffer, stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(n.t.Context()))
	out, errs, code := &output.Buffer{}, &output.Buffer{}, make(chan int, 1)
	go func() { code <- Program{Stdout: out, Stderr: errs}.Run(ctx, append(args, "--data-dir", n.data)) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if c := <-code; c != exitDone {
			n.t.Errorf("%v: exit code %d\n%s", args, c, errs)
		}
	})
	n.t.Cleanup(stop)
	return out, stop
}

func (n *pipelineNode) start() {
	_, n.stop = n.background("run")
	n.until("the daemon is ready", func() bool { return n.run("wait", "--timeout", "1s").code == exitDone })
}

func (n *pipelineNode) run(args ...string) result {
	return run(n.t, append(args, "--data-dir", n.data)...)
}

func (n *pipelineNode) must(args ...string) string {
	n.t.Helper()
	r := n.run(args...)
	if r.code != exitDone {
		n.t.Fatalf("%v: %+v", args, r)
	}
	return r.out
}

func (n *pipelineNode) status() (s status.Status) {
	if err := json.Unmarshal([]byte(n.run("status", "--json").out), &s); err != nil {
		n.t.Fatal(err)
	}
	return s
}

func (n *pipelineNode) until(what string, done func() bool) {
	n.t.Helper()
	timeout := time.After(time.Minute)
	for tick := time.Tick(50 * time.Millisecond); !done(); {
		select {
		case <-tick:
		case <-timeout:
			n.t.Fatalf("not within a minute: %s", what)
		}
	}
}

// release makes a directory with files, each given as PATH=CONTENT.
func (n *pipelineNode) release(files ...string) string {
	dir := n.t.TempDir()
	for _, f := range files {
		path, content, _ := strings.Cut(f, "=")
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755); err != nil {
			n.t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, path), []byte(content), 0o644); err != nil {
			n.t.Fatal(err)
		}
	}
	return dir
}

func (n *pipelineNode) wantFiles(want string) {
	n.t.Helper()
	var files []string
	err := fs.WalkDir(os.DirFS(n.tree), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && !strings.HasPrefix(path, ".gatesync") {
			files = append(files, path)
		}
		return err
	})
	if got := strings.Join(files, " "); err != nil || got != want {
		n.t.Fatalf("the tree has %q, want %q (%v)", got, want, err)
	}
}

func TestPublishDelete(t *testing.T) { vhost.Test(t, testPublishDelete) }

func testPublishDelete(t testing.TB) {
	n := newPipelineNode(t, "gw1", "init")
	n.must("publish", "--from", n.release("keep=0", "app/a=1", "app/old/b=2", "app/c/d=3", "app2/e=4"), ".")
	before, next := n.status().Revision, n.release("a=changed", "c=a file now", "new/f=5")
	if r := n.run("publish", "--from", next, "--to", "app", "--delete", "--dry-run", "."); !strings.Contains(r.out, "- app/old/b\n") {
		t.Errorf("the preview is %+v", r)
	}
	for range 2 {
		n.must("publish", "--from", next, "--to", "app", "--delete", ".")
	}
	n.wantFiles("app/a app/c app/new/f app2/e keep")
	if got := n.status().Revision; got != before+1 {
		t.Errorf("the revision went from %d to %d", before, got)
	}
	for want, args := range map[string][]string{
		"has no file to publish":   {"--from", n.release(), "--to", "app", "."},
		"needs a directory":        {"--from", next, "a"},
		"delete 5 of the tree's 5": {"--from", n.release("unrelated.txt=x"), "."},
	} {
		if r := n.run(append([]string{"publish", "--delete"}, args...)...); r.code != exitFailed || !strings.Contains(r.stderr, want) {
			t.Errorf("%v: %+v, want %q", args, r, want)
		}
	}
	n.must("rules", "set", "ignore=*.map", "guard.max_delete.count=1", "guard.max_delete.percent=1")
	r := n.run("publish", "--from", n.release("a=1", "a.map=2"), "--to", "app", "--delete", ".")
	if r.code != exitFailed || !strings.Contains(r.stderr, "skipped 1 path") || !strings.Contains(r.stderr, "delete 2 of") {
		t.Errorf("the cluster's rules do not count: %+v", r)
	}
	n.must("publish", "--from", n.release(), "--to", "app", "--delete", "--force", ".")
	n.wantFiles("app2/e keep")
}

func TestLogFollowsRenamesAndRestarts(t *testing.T) {
	vhost.Test(t, testLogFollowsRenamesAndRestarts)
}

func testLogFollowsRenamesAndRestarts(t testing.TB) {
	n := newPipelineNode(t, "gw1", "init")
	publish := func(message string, files ...string) {
		n.must("publish", "-m", message, "--from", n.release(append(files, "keep=0")...), "--delete", ".")
	}
	messages := func(out string) (got string) {
		for line := range strings.Lines(out) {
			var c jsonCommit
			if err := json.Unmarshal([]byte(line), &c); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			got += c.Message
		}
		return got
	}
	publish("A", "a=1")
	first := n.status().Revision
	publish("B", "a=2")
	stream, _ := n.background("log", "--follow", "--json", "a")
	n.until("the past is listed", func() bool { return messages(stream.String()) == "AB" })
	publish("C", "b=2")
	publish("x", "b=2", "other=1")
	n.stop()
	n.start()
	publish("D", "b=3", "other=1")
	n.until("the new revisions are listed", func() bool { return messages(stream.String()) == "ABCD" })
	resumed, _ := n.background("log", "-f", "--json", "-p", "--after", fmt.Sprint(first))
	n.until("the stream is resumed", func() bool { return messages(resumed.String()) == "BCxD" })
	if !strings.Contains(resumed.String(), `-2\n`) {
		t.Errorf("-p has printed no difference: %s", resumed)
	}

	if err := os.Rename(filepath.Join(n.tree, "b"), filepath.Join(n.tree, "c")); err != nil {
		t.Fatal(err)
	}
	n.until("the rename is followed", func() bool { return strings.Contains(n.must("log", "c"), `"A"`) })
	out := n.must("log", "c")
	if !strings.Contains(out, "renamed b to c") || !strings.Contains(out, "renamed a to b") || strings.Contains(out, `"x"`) {
		t.Errorf("log c:\n%s", out)
	}
	if out := n.must("log", "--limit", "3", "c"); strings.Count(out, "\n") != 3 {
		t.Errorf("log --limit 3 c:\n%s", out)
	}
}

func TestNotifyWithoutLeaderAndQuorum(t *testing.T) {
	vhost.Test(t, testNotifyWithoutLeaderAndQuorum)
}

func testNotifyWithoutLeaderAndQuorum(t testing.TB) {
	var got output.Buffer
	receive := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m notify.Message
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
			t.Error(err)
		}
		fmt.Fprintf(&got, "test=%t\n", m.Test)
		for _, e := range m.Findings {
			fmt.Fprintf(&got, "%s %s %s\n", e.State, e.Code, e.Node)
		}
	})
	listener, err := platform.From(t.Context()).Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	hook := &httptest.Server{Listener: listener, Config: &http.Server{Handler: receive}}
	hook.Start()
	t.Cleanup(hook.Close)
	t.Cleanup(func() { t.Logf("the webhook got:\n%s", &got) })
	gw1 := newPipelineNode(t, "gw1", "init")
	join := func(name string) *pipelineNode {
		var token struct{ Token string }
		if err := json.Unmarshal([]byte(gw1.must("token", "--json")), &token); err != nil {
			t.Fatal(err)
		}
		return newPipelineNode(t, name, "join", gw1.status().Node.Address, "--token", token.Token)
	}
	gw2, gw3 := join("gw2"), join("gw3")
	gw1.until("all vote", func() bool { return gw3.status().VotersAlive == 3 })
	for _, n := range []*pipelineNode{gw1, gw2} {
		n.must("config", "set", "notify_after", "1s")
		if out := n.must("config", "set", "notify", hook.URL+"/s3cret") + n.must("config", "--json"); strings.Contains(out, "s3cret") {
			t.Errorf("the URL is shown: %s", out)
		}
	}
	gw2.must("notify", "test")
	if r := gw3.run("notify", "test"); r.code != exitFailed {
		t.Errorf("a test without a receiver: %+v", r)
	}
	await := func(line string) {
		t.Helper()
		gw1.until(line, func() bool { return strings.Contains(got.String(), line) })
	}
	gw3.must("hold", "server")
	await("firing tree-on-hold gw3")
	gw1.stop()
	await("firing member-down gw1")
	gw3.must("hold", "--end")
	await("resolved tree-on-hold gw3")
	gw3.stop()
	await("firing no-") // no-leader while gw3 still counts as alive, and no-quorum after that
	await("firing member-down gw3")
	for _, line := range []string{"test=true",
		"firing tree-on-hold gw3", "resolved tree-on-hold gw3", "firing member-down gw1", "firing no-"} {
		if strings.Count(got.String(), line) != 1 {
			t.Errorf("%q was not sent once:\n%s", line, &got)
		}
	}
}
