package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A held tree neither receives nor sends changes, also after a restart. When the hold ends,
// all nodes get all changes. A hold at a later revision begins there.
func TestHold(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	first, held := c.nodes[0], c.nodes[2]
	write(t, first.tree, "a.xml", "old")
	c.waitEqual(30 * time.Second)
	held.must("hold", "server")
	write(t, first.tree, "a.xml", "new")
	write(t, held.tree, "b.xml", "its own")
	if out := first.ask("wait", "--timeout", "3s"); out.code != 1 ||
		!strings.Contains(out.stderr, held.name+": tree server: it is pinned at revision") {
		t.Errorf("a wait for a held node: %+v", out)
	}
	held.kill()
	held.start()
	if err := held.ready(c.read(held), c); err != nil {
		t.Error(err)
	}
	if text, err := os.ReadFile(filepath.Join(held.tree, "a.xml")); err != nil || string(text) != "old" {
		t.Errorf("the held node has %q, %v", text, err)
	}
	if _, err := os.Stat(filepath.Join(first.tree, "b.xml")); !os.IsNotExist(err) {
		t.Errorf("an edit of the held node has spread: %v", err)
	}
	held.must("hold", "--end", "server")
	c.waitEqual(30 * time.Second)
	for name, text := range map[string]string{"a.xml": "new", "b.xml": "its own"} {
		if is, err := os.ReadFile(filepath.Join(held.tree, name)); err != nil || string(is) != text {
			t.Errorf("%s is %q, %v", name, is, err)
		}
	}

	held.must("hold", fmt.Sprintf("server@%d", first.revision()+1))
	c.revised(first, "a.xml", "the last one")
	write(t, first.tree, "a.xml", "too new")
	if out := first.ask("wait", "--timeout", "3s"); out.code != 1 ||
		!strings.Contains(out.stderr, held.name+": tree server: it is pinned at revision") {
		t.Errorf("a wait for a node that is held at a later revision: %+v", out)
	}
	if err := checkFile(held.tree, "a.xml", "the last one"); err != nil {
		t.Error(err)
	}
}

// `drain` makes a node unready before its daemon ends, so that the load balancer sends no
// more traffic. With --stay the daemon continues, and --undo makes the node ready again.
func TestDrain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	n := c.nodes[0]
	if err := n.ready(c.read(n), c); err != nil {
		t.Error(err)
	}
	if out := n.ask("drain", "--stay"); out.code != 0 || !strings.Contains(out.stderr, "last ready gateway") {
		t.Errorf("%+v", out)
	}
	n.unready("drained")
	n.must("drain", "--undo")
	if err := n.ready(c.read(n), c); err != nil {
		t.Error(err)
	}

	ended := make(chan answer, 1)
	go func() { ended <- n.ask("drain", "--for", "5s") }()
	n.unready("drained")
	if out := <-ended; out.code != 0 {
		t.Errorf("%+v", out)
	}
	if out := n.ask("status"); out.code == 0 {
		t.Error("the daemon still answers")
	}
	n.stop()
	n.start()
	if err := n.ready(c.read(n), c); err != nil {
		t.Error(err)
	}
}
