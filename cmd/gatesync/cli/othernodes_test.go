package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

// startMember joins a node to gw1, and waits until it takes commands from there.
func startMember(s secretTrial, name string, flags ...string) {
	s.t.Helper()
	var made struct{ Token string }
	if err := json.Unmarshal([]byte(s.command("token", "--json").out), &made); err != nil {
		s.t.Fatal(err)
	}
	addr := daemontest.FreeAddr(s.t)
	cmd := exec.Command(os.Args[0], append([]string{
		"up", s.addr, "--token", made.Token, "--data-dir", name, "--name", name, "--listen", addr, "--http", "",
		"--tree", "conf=" + s.path(name+"-tree"),
	}, flags...)...)
	cmd.Dir = s.path(".") // the data directory is relative
	cmd.Env = append(os.Environ(), asProgram)
	s.t.Cleanup(daemontest.Start(s.t, cmd, s.path(name+".log")).Kill)
	s.eventually(name+" answers", func() error { return says(s.command("verify", "--node", name), exitDone, "no drift") })
}

// The remedies of docs/troubleshooting.md, all typed on gw1.
//
//test:medium
func TestRemediesWorkFromAnotherNode(t *testing.T) {
	t.Parallel()
	s := newSecretTrial(t)
	write := func(name, content string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(s.path(name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(s.path(name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	soon := func(code int, words string, args ...string) {
		t.Helper()
		s.eventually(strings.Join(args, " "), func() error { return says(s.command(args...), code, words) })
	}
	const files = 60
	for i := range files {
		write(fmt.Sprintf("gw1-tree/api/%d.xml", i), fmt.Sprint("api ", i))
	}
	s.up()
	soon(exitDone, "api 59", "cat", "api/59.xml")
	unused := daemontest.FreeAddr(t)
	startMember(s, "edge", "--observer", "--advertise", unused) // no node can connect to it
	here := " --data-dir " + s.path("gw1") + "`"

	if err := os.RemoveAll(s.path("edge-tree/api")); err != nil {
		t.Fatal(err)
	}
	soon(exitDone, "`gatesync held --node edge"+here, "status")
	s.want(s.command("held", "--node", "edge"), exitDone, "`gatesync restore [PATH…] --node edge"+here)
	soon(exitDone, "other nodes have some: `gatesync held --all", "held")
	s.want(s.command("held", "--all"), exitDone, "gw1: nothing is held")
	soon(exitDone, "repeat the command with --node edge", "approve")
	s.want(s.command("approve", "--dry-run", "--node", "edge"), exitDone, "approve would change 61 paths on all nodes")
	s.want(s.command("restore", "--dry-run", "--node", "edge", "api/1.xml"), exitDone, "recreate")
	if r := s.command("diff", "--held", "--node", "edge", "api/7.xml"); !strings.Contains(r.out, "-api 7") {
		t.Errorf("diff --held: %+v", r)
	}
	s.want(s.command("retry", "--node", "edge"), exitDone, "no path can be retried")
	if r := s.command("restore", "none.xml", "--all"); !strings.Contains(r.out, "gw1: nothing to do") || strings.Contains(r.out, "repeat") {
		t.Errorf("--all must not point to other nodes: %+v", r)
	}
	s.want(s.command("held", "--all", "--json"), exitDone, `"node": "edge"`)
	s.want(run(t, "status", "--data-dir", s.path("edge")), exitDone, "`gatesync held --data-dir "+s.path("edge")+"`")
	s.want(s.command("why", "api/1.xml"), exitDone, "`gatesync held --node edge"+here)
	s.want(s.command("status", "--node", "edge"), exitDone, "--node edge"+here)
	s.want(runWith(t, []string{"SUDO_USER=alice"}, "restore", "--node", "edge", "--data-dir", s.path("gw1")), exitDone, "put back 61 paths")
	if back, err := os.ReadDir(s.path("edge-tree/api")); len(back) != files {
		t.Errorf("%d of %d files are back when restore returns: %v", len(back), files, err)
	}
	soon(exitDone, "no drift", "verify", "--node", "edge")

	// An edit of a held tree loses against the one that is committed meanwhile.
	s.want(s.command("hold", "conf", "--node", "edge"), exitDone, "`gatesync hold --end conf --node edge"+here)
	write("gw1-tree/api/1.xml", "the winner")
	soon(exitDone, "the winner", "cat", "api/1.xml")
	write("edge-tree/api/1.xml", "the loser")
	s.want(s.command("hold", "--end", "--all"), exitDone, "edge: tree conf receives changes again")
	soon(exitDone, "api/1.xml", "conflicts", "--all")
	id := regexp.MustCompile(`x-\w+`).FindString(s.command("conflicts", "--node", "edge").out)
	s.want(s.command("conflicts", "show", id, "--node", "edge"), exitDone, "the loser")
	s.want(s.command("conflicts", "show", id), exitFailed, "`gatesync conflicts --all"+here)
	s.want(s.command("conflicts", "restore", id), exitFailed, "add --node NAME")
	s.want(s.command("conflicts", "drop", "--all"), exitDone, "no saved copies") // only those of gw1
	s.want(s.command("conflicts", "restore", id, "--node", "edge"), exitDone, "put back "+id)
	soon(exitDone, "the loser", "cat", "api/1.xml")

	if err := os.RemoveAll(s.path("edge-tree/api")); err != nil {
		t.Fatal(err)
	}
	soon(exitDone, "mass-delete", "held", "--node", "edge")
	s.want(s.command("approve", "--node", "edge", s.path("gw1-tree/api")), exitDone, "approved")
	soon(exitFailed, "api/2.xml", "cat", "api/2.xml")
	s.want(s.command("retry", "--all"), exitDone, "edge: nothing to do")
	s.want(s.command("drain", "--node", "edge", "--stay"), exitDone, "`gatesync drain --undo --node edge"+here)
	soon(exitDone, "edge is drained", "status")
	if r := s.command("drain", "--node", "edge", "--stay"); !strings.Contains(r.stderr, "edge knows of no load balancer that asks") {
		t.Errorf("a drain without a balancer: %+v", r)
	}
	s.want(s.command("drain", "--all", "--undo"), exitDone, "edge: /serving answers as usual")
	if r := s.command("doctor", "--node", "edge", "--json"); !strings.Contains(r.out, s.path("edge-tree")) {
		t.Errorf("doctor has not examined edge: %+v", r)
	}
	s.want(s.command("move", "--back", "--node", "edge"), exitFailed, "edge: ")
	s.want(run(t, "hold", "conf", "--node", "gw1", "--data-dir", s.path("edge")), exitDone, "is pinned")

	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	var actions []remote.Action
	if err := json.Unmarshal([]byte(s.command("actions", "--all", "--json").out), &actions); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"edge: restore by " + me.Username + " (SUDO_USER=alice) on gw1", "gw1: hold conf by " + me.Username + " on edge",
	} {
		if !slices.ContainsFunc(actions, func(x remote.Action) bool {
			return x.Result == remote.Done && x.Node+": "+x.Command+" by "+x.String() == want
		}) {
			t.Errorf("the actions lack %q: %#v", want, actions)
		}
	}

	s.want(s.command("held", "--node", "egde"), exitFailed, "its nodes are edge, gw1")
	s.want(s.command("approve", "--node", ""), exitUsage, "name of a node")
	s.want(s.command("approve", "--node", "edge", "--all"), exitUsage, "either")
	s.want(s.command("hold", "none", "--all"), exitFailed, "no node has the tree")
	s.want(s.command("drain", "--all"), exitUsage, "every daemon")
	s.want(s.command("move", "/srv", "--node", "edge"), exitUsage, "only --back")
	s.want(s.command("drain", "--node", "edge", "--for", "0s"), exitDone, "the daemon has stopped")
	s.want(s.command("conflicts", "--all"), exitFailed, "edge does not answer")
	s.want(s.command("held", "--all"), exitDone, "gw1: nothing is held") // as in releases that asked no other node
	s.want(s.command("held", "--all-nodes"), exitFailed, "edge does not answer")
}

// Each gatesync command of docs/troubleshooting.md acts on the cluster, or takes --node, or is known to need the machine.
func TestOperationsNeedNoLoginOnAnotherNode(t *testing.T) {
	page, err := os.ReadFile("../../../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	forCluster := []string{"why", "wait", "rollout", "cat", "remove", "token", "deploy", "rules", "revert", "log"}
	needsMachine := []string{"run", "join", "config"}
	root := (&app{}).root()
	for _, m := range regexp.MustCompile("(?m)(?:^    sudo |`)gatesync ([a-z-]+(?: [a-z]+)?)").FindAllSubmatch(page, -1) {
		words := strings.Fields(string(m[1]))
		if slices.Contains(forCluster, words[0]) || slices.Contains(needsMachine, words[0]) {
			continue
		}
		if cmd, _, err := root.Find(words); err != nil || cmd.Flags().Lookup("node") == nil {
			t.Errorf("`gatesync %s` cannot be run from another node (%v)", m[1], err)
		}
	}
}
