package integration

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const unpackedApp = "webapps/app/index.jsp" // the preset ignores it

// standbyCluster returns nodes whose gateways read export/server through a link. gw1 and gw2 have a
// standby copy, and gw2 goes back by itself. A test makes the file server fail by renaming export.
func standbyCluster(t *testing.T, count int) *cluster {
	c := emptyCluster(t)
	shared := filepath.Join(c.dir, "export", "server")
	write(t, shared, "api/a.xml", "first\n")
	write(t, shared, unpackedApp, "unpacked\n")
	c.place = func(n *node) {
		home := filepath.Dir(n.data)
		if err := os.MkdirAll(filepath.Join(home, "local"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(shared, n.tree); err != nil {
			t.Fatal(err)
		}
		standby := ",standby_after=2s,standby=" + filepath.Join(home, "local", "copy")
		n.opts = ",preset=wso2,storage=direct" + map[string]string{"gw1": standby, "gw2": standby + ",standby_return=7s"}[n.name]
	}
	c.boot(count)
	c.waitEqual(time.Minute)
	for _, n := range c.nodes[:min(2, count)] {
		n.waitForStatus(time.Minute, "copy is current")
	}
	return c
}

func (n *node) waitForFile(path, content string) {
	n.t.Helper()
	eventually(n.t, time.Minute, n.name+" has "+path, func() error { return checkFile(n.tree, path, content) })
}

func TestStandbyCoversTheLossOfTheFileServer(t *testing.T) {
	t.Parallel()
	c := standbyCluster(t, 3)
	manual, automatic, stays := c.nodes[0], c.nodes[1], c.nodes[2]

	automatic.kill() // it starts with the mount already gone
	rename(t, c.dir, "export", "away")
	automatic.start()
	write(t, c.dir, "away/server/api/a.xml", "no node has read this\n")
	for _, n := range c.nodes[:2] {
		n.waitForFile("api/a.xml", "first\n")
		n.waitForFile(unpackedApp, "unpacked\n")
		n.waitForStatus(time.Minute, "gatesync move --back")
		eventually(t, time.Minute, n.name+" is ready on its copy", func() error {
			ready, err := n.metric("gatesync_ready")
			active, _ := n.metric(`gatesync_standby_active{tree="server"}`)
			if err == nil && (ready != 1 || active != 1) {
				err = fmt.Errorf("ready %v, active %v", ready, active)
			}
			return err
		})
	}
	write(t, manual.tree, "api/a.xml", "second\n")
	automatic.waitForFile("api/a.xml", "second\n")
	write(t, automatic.tree, "api/b.xml", "new\n")
	manual.waitForFile("api/b.xml", "new\n")

	stays.term()
	rename(t, c.dir, "away", "export")
	manual.waitForStatus(time.Minute, "the mount answers again")
	eventually(t, time.Minute, "the unread write is a conflict", func() error {
		if got := slices.Collect(maps.Values(manual.conflicts())); !slices.Equal(got, []string{"api/a.xml"}) {
			return fmt.Errorf("conflicts: %q", got)
		}
		return nil
	})
	stays.start()
	automatic.waitForStatus(time.Minute, "copy is current")
	if out := manual.ask("status").stdout; !strings.Contains(out, "reads the standby copy") {
		t.Errorf("gw1 has gone back by itself:\n%s", out)
	}
	manual.must("move", "--back")
	write(t, manual.tree, "api/c.xml", "on the mount\n")
	for _, n := range c.nodes {
		n.waitForFile("api/a.xml", "second\n")
		n.waitForFile("api/b.xml", "new\n")
		n.waitForFile("api/c.xml", "on the mount\n")
	}
	if err := checkFile(c.dir, "export/server/api/c.xml", "on the mount\n"); err != nil {
		t.Error(err)
	}
}
