package integration

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// hooks sets the hooks of the node's tree, and restarts the daemon.
func (n *node) hooks(text string) {
	n.t.Helper()
	n.settings("    preset:", "    hooks: "+text+"\n    preset:")
	n.term()
	n.start()
}

// publishedOut is the part of `publish --json` about the hooks.
type publishedOut struct {
	Revision uint64
	Nodes    []struct {
		Name, State string
		Why         []string
		Hooks       []struct {
			Hook, Why, Output string
			OK                bool
			Revision          uint64
		}
	}
}

// A release is done when the hooks have run on all nodes, also on an observer. The answer has what
// they said, and a failed one makes the command fail, also when it is repeated.
func TestPublishWaitsForHooks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	first := c.nodes[0]
	first.waitNewestFormat()
	observer := c.join("--observer")
	c.revised(first, "conf/routes.xml", "1\n")
	first.waits()
	loaded, broken := filepath.Join(c.dir, "loaded"), filepath.Join(c.dir, "broken")
	first.hooks(`{apply: "echo reloaded"}`)
	observer.hooks(fmt.Sprintf(`{timeout: 5m, apply: "sh -c 'until test -e %s; do sleep 0.1; done; echo line 1; echo line 2; ! test -e %s'"}`, loaded, broken))
	from := filepath.Join(c.dir, "release")
	publish := func(text string, args ...string) (answer, publishedOut) {
		t.Helper()
		write(t, from, "conf/routes.xml", text)
		a := first.ask("publish", append([]string{"--from", from, "--json", "."}, args...)...)
		var out publishedOut
		if err := json.Unmarshal([]byte(a.stdout), &out); err != nil || len(out.Nodes) != 2 {
			t.Fatalf("%+v: %v", a, err)
		}
		return a, out
	}

	a, out := publish("2\n", "--timeout", "4s")
	if is := out.Nodes[1]; a.code != 1 || is.State != "late" || len(is.Why) != 1 || !strings.Contains(is.Why[0], "the hooks still run") {
		t.Errorf("while a hook runs: %+v", a)
	}
	if a := first.ask("wait", "--timeout", "1s"); a.code != 1 || !strings.Contains(a.stderr, "the hooks still run") {
		t.Errorf("wait while a hook runs: %+v", a)
	}
	made := out.Revision
	write(t, c.dir, "loaded", "")
	a, out = publish("2\n", "--timeout", patience.String())
	if a.code != 0 || out.Revision != 0 {
		t.Errorf("the same release again: %+v", a)
	}
	for i, want := range []string{"reloaded", "line 1\nline 2"} {
		is := out.Nodes[i]
		if is.State != "applied" || len(is.Hooks) != 1 || is.Hooks[0].Hook != "apply" || !is.Hooks[0].OK || is.Hooks[0].Output != want || is.Hooks[0].Revision < made {
			t.Errorf("%s said %+v, want %q for revision %d", is.Name, is, want, made)
		}
	}

	write(t, c.dir, "broken", "")
	a, out = publish("3\n", "--timeout", patience.String())
	if is := out.Nodes[1].Hooks; a.code != 1 || !strings.Contains(a.stderr, "a hook has failed on "+observer.name) || len(is) != 1 || is[0].OK || is[0].Why != "sh: exit status 1" {
		t.Errorf("a hook fails: %+v", a)
	}
	if a := first.ask("publish", "--from", from, "."); a.code != 1 ||
		!strings.Contains(a.stdout, observer.name+"  has the revision, but apply has failed: sh: exit status 1: line 1; line 2\n") {
		t.Errorf("the same release again, for people: %+v", a)
	}
	if a := first.ask("publish", "--from", from, "--if-changed", "."); a.code != 0 || a.stdout != "nothing differs from what the tree has\n" {
		t.Errorf("only if something has changed: %+v", a)
	}
}
