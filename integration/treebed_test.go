package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/node/local"
	nodestatus "github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// slowApply is an apply hook that records its runs, and lasts for as long as the file "slow" exists.
const slowApply = `dir=$(pwd -P); cd "$(dirname "$0")"; echo began >>runs
while [ -e slow ]; do sleep 0.3; done; echo "ended in $dir" >>runs`

// site is a node with hooks and a standby copy, whose gateway reads through a link. The directory above
// each of its directories stands in for a mount.
type site struct {
	*node
	home     string
	settings string   // gatesync.yaml, with the tree
	lost     []string // mounts
	serial   int
}

// newSites returns a cluster of sites whose tree has the file base.xml.
func newSites(t *testing.T, members, observers int) (*cluster, []*site) {
	c := emptyCluster(t)
	var sites []*site
	c.place = func(n *node) {
		s := &site{node: n, home: filepath.Dir(n.data)}
		dir := s.newDirectory()
		write(t, s.home, "apply", slowApply)
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.Symlink(dir, n.tree)); err != nil {
			t.Fatal(err)
		}
		n.opts, sites = ",standby_after=1s,standby="+s.standby(), append(sites, s)
	}
	c.boot(1)
	for range members - 1 {
		c.join()
	}
	if members > 2 { // of two, only one votes
		c.waitVoters(members)
	}
	for range observers {
		c.join("--observer")
	}
	write(t, sites[0].tree, "base.xml", "base")
	for _, s := range sites {
		for key, value := range map[string]string{
			"apply": "sh " + s.home + "/apply", "timeout": "2m",
			"health": "test ! -e " + s.home + "/sick", "health_after": "1ms", "health_within": "1s",
		} {
			s.must("config", "set", "trees.server.hooks."+key, value)
		}
		s.settings = content(s.data, "gatesync.yaml")
	}
	sites[0].waits()
	for _, s := range sites {
		s.awaitCopy()
	}
	return c, sites
}

func (s *site) standby() string { return filepath.Join(s.home, "copy") }

// unique returns a name that no site has used.
func (s *site) unique(prefix string) string {
	s.serial++
	return fmt.Sprintf("%s-%s-%d", prefix, s.name, s.serial)
}

func (s *site) newDirectory() string { return filepath.Join(s.home, s.unique("mount"), "server") }

// directory returns where the gateway's link leads.
func (s *site) directory() string {
	dir, _ := os.Readlink(s.tree) // "" equals no directory
	return dir
}

// state returns the status of the tree, or the zero value. It starts no process, because it is polled.
// Any goroutine may call it.
func (s *site) state() (t nodestatus.TreeStatus) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	conn, err := local.Dial(ctx, s.data)
	if err != nil {
		return t
	}
	defer conn.Close()
	if all, err := client.Status(ctx, pb.NewLocalClient(conn)); err == nil && len(all.Trees) > 0 {
		t = all.Trees[0]
	}
	return t
}

func (s *site) await(what string, reached func(nodestatus.TreeStatus) bool) {
	s.t.Helper()
	eventually(s.t, time.Minute, s.name+" "+what, func() error {
		if t := s.state(); !reached(t) {
			text, err := json.Marshal(t)
			return errors.Join(errors.New(string(text)), err)
		}
		return nil
	})
}

func (s *site) awaitCopy() {
	s.t.Helper()
	s.await("has a current copy", func(t nodestatus.TreeStatus) bool { return t.Standby != nil && t.Standby.Current && !t.Standby.Active })
}

// loseMount takes the tree's directory away, unless that is the standby copy or is gone already.
func (s *site) loseMount() {
	dir := s.directory()
	if mount := filepath.Dir(dir); dir != s.standby() && os.Rename(mount, mount+".lost") == nil {
		s.lost = append(s.lost, mount)
	}
}

func (s *site) restoreMounts() {
	for _, mount := range s.lost {
		rename(s.t, "", mount+".lost", mount)
	}
	s.lost = nil
}

// failOver loses the mount, and waits until the gateway has loaded the standby copy.
func (s *site) failOver() {
	s.t.Helper()
	write(s.t, s.home, "runs", "")
	s.loseMount()
	s.await("has loaded its copy", func(t nodestatus.TreeStatus) bool {
		return t.Standby != nil && t.Standby.Active && s.loaded(s.standby())
	})
	s.waitForFile("base.xml", "base")
}

func (s *site) goBack() {
	s.t.Helper()
	if s.restoreMounts(); s.directory() == s.standby() {
		s.must("move", "--back")
	}
	s.awaitCopy()
}

func (s *site) loaded(dir string) bool {
	return strings.Contains(content(s.home, "runs"), "ended in "+dir+"\n")
}

func (s *site) removed() bool { return !strings.Contains(content(s.data, "gatesync.yaml"), s.tree) }

// restart kills the daemon, and starts it again. It may have no tree.
func (s *site) restart() {
	s.t.Helper()
	s.kill()
	s.launch()
	s.waitForStatus(time.Minute, s.addr)
}

// normalize undoes what the operations have left, as their user would.
func (s *site) normalize() {
	s.t.Helper()
	if s.removed() {
		s.restoreMounts()
		write(s.t, s.data, "gatesync.yaml", s.settings)
		s.must("config", "reload")
		if op := s.state().Operation; op == "hold" {
			s.t.Errorf("%s: the hold has outlasted the removal of the tree", s.name)
		}
	}
	s.waitForFile("base.xml", "base") // the mount may be lost
	s.await("has no operation", func(t nodestatus.TreeStatus) bool {
		switch t.Operation {
		case "deploy": // its command may have lost the daemon before it got the answer
			s.ask("deploy", "abort")
		case "hold":
			s.must("hold", "--end")
		}
		return t.Name != "" && t.Operation == ""
	})
	s.goBack()
}

// requireReplication checks that an edit of each site reaches all sites.
func requireReplication(sites ...*site) {
	for _, from := range sites {
		from.t.Helper()
		edit := from.unique("edit")
		write(from.t, from.tree, from.name+".xml", edit)
		for _, to := range sites {
			to.waitForFile(from.name+".xml", edit)
		}
	}
}
