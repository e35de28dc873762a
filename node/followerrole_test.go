package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// snapshots runs a node, calls change, and stops the node once its log has a snapshot.
func (g *gateway) snapshots(change func()) {
	g.t.Helper()
	g.runTuned(raftstore.Tuning{SnapshotInterval: 20 * time.Millisecond, SnapshotThreshold: 1})
	defer g.stop()
	change()
	eventually(g.t, func() error {
		all, err := os.ReadDir(datadir.Dir(g.cfg.DataDir).Raft() + "/snapshots")
		if err == nil && len(all) == 0 {
			err = fmt.Errorf("%s has no snapshot", g.cfg.Name)
		}
		return err
	})
}

// A Raft member whose log has a snapshot becomes an observer and is restarted. The snapshot still
// says that it is a Raft member. The node gets the log from a parent all the same.
func TestPromise_Converge_AFollowerWhoseSnapshotIsOlder(t *testing.T) {
	vhost.Parallel(t, testAFollowerWhoseSnapshotIsOlder)
}

func testAFollowerWhoseSnapshotIsOlder(t testing.TB) {
	top := alone(t, "gw1")
	f := newGateway(t, "f1")
	if err := f.join(top, top.token(time.Minute, 1)); err != nil {
		t.Fatal(err)
	}
	f.snapshots(func() {
		top.write("a", "1")
		waitForFile(t, "a", "1", f)
	})
	f.run()
	if err := top.role("f1", "follower", false); err != nil {
		t.Fatal(err)
	}
	fed := func() error {
		s, err := f.status()
		if err == nil && (s.Upstream == "" || s.Node.Role != "follower") {
			err = fmt.Errorf("upstream %q, role %q", s.Upstream, s.Node.Role)
		}
		return err
	}
	eventually(t, fed)
	for i := range 2 {
		f.stop()
		f.run()
		text := fmt.Sprint("after start ", i)
		top.write("a", text)
		waitForFile(t, "a", text, f)
		eventually(t, fed)
	}
}

// A node that becomes an observer while it is offline learns this when it returns.
func TestPromise_Converge_MadeAFollowerWhileAway(t *testing.T) {
	vhost.Parallel(t, testMadeAFollowerWhileAway)
}

func testMadeAFollowerWhileAway(t testing.TB) {
	top := alone(t, "gw1")
	f := newGateway(t, "f1")
	if err := f.join(top, top.token(time.Minute, 1)); err != nil {
		t.Fatal(err)
	}
	f.run()
	top.write("a", "1")
	waitForFile(t, "a", "1", f)
	f.stop()
	if err := top.role("f1", "follower", true); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		if !strings.Contains(top.log.String(), "it is an observer now") {
			return errors.New("it is still in Raft")
		}
		return nil
	})
	top.cfg.Listen = top.address()
	top.stop() // this also ends Raft's attempts to reach the old member
	top.run()
	f.run()
	top.write("a", "2")
	waitForFile(t, "a", "2", f)
}

// An observer that is removed while it is offline says so when it returns.
func TestARemovedFollowerSaysSo(t *testing.T) { vhost.Parallel(t, testARemovedFollowerSaysSo) }

func testARemovedFollowerSaysSo(t testing.TB) {
	top := alone(t, "gw1")
	f := newGateway(t, "f1").follow(top)
	top.write("a", "1")
	waitForFile(t, "a", "1", f)
	f.stop()
	err := top.local(func(ctx context.Context, c pb.LocalClient) error {
		_, err := c.RemoveNode(ctx, &pb.RemoveNodeRequest{Node: "f1", Force: true})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	f.run()
	eventually(t, func() error {
		s, err := f.status()
		if err == nil && s.Node.Role != "removed" {
			err = fmt.Errorf("%+v", s.Node)
		}
		return err
	})
}
