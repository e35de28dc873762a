package integration

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

func (n *node) lockArgs(script string, flags ...string) []string {
	return append(append([]string{"lock", "--data-dir", n.data}, flags...), "job", "--", "sh", "-c", `cd "$0"; `+script, n.tree)
}

func (n *node) locked(script string, flags ...string) answer {
	return runCommand(n.command(n.lockArgs(script, flags...)...))
}

func TestPromise_Order_LockedCommandsTakeTurns(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	write(t, c.nodes[0].tree, "count", "0")
	c.nodes[0].waits()
	var all sync.WaitGroup
	for _, n := range c.nodes {
		all.Go(func() {
			for range 4 {
				if a := n.locked(`n=$(cat count); printf $((n+1)) >count`); a.code != 0 {
					t.Errorf("%s: %+v", n.name, a)
				}
			}
		})
	}
	all.Wait()
	if a := c.nodes[0].locked("cat count; exit 7", "--skip-if-taken"); a.stdout != "12" || a.code != 7 {
		t.Errorf("%+v", a)
	}
}

func TestALockThatCannotBeRenewedEndsItsCommandFirst(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	holder, other, running := c.nodes[1], c.nodes[2], filepath.Join(c.dir, "running")
	daemontest.Start(t, holder.command(holder.lockArgs("trap 'rm "+running+"; exit' TERM; touch "+running+"; sleep 600")...), holder.logFile())
	eventually(t, time.Minute, "the command runs", func() error { _, err := os.Stat(running); return err })
	if a := other.locked("echo ran", "--skip-if-taken"); a.code != 0 || a.stdout != "" {
		t.Errorf("--skip-if-taken: %+v", a)
	}
	if a := other.locked("echo ran", "--timeout", "1s"); a.code != 1 || !strings.Contains(a.stderr, holder.name+" still holds") {
		t.Errorf("--timeout: %+v", a)
	}
	holder.kill()
	c.leader(time.Minute)
	if a := other.locked("test ! -e "+running+" && echo ran", "--skip-if-taken"); a.stdout != "ran\n" {
		t.Errorf("after the holder's daemon has died: %+v", a)
	}
}
