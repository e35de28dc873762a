package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

func (g *gateway) checkLogged(text string) error {
	if strings.Contains(g.log.String(), text) {
		return nil
	}
	return errors.New(g.cfg.Name + " does not say " + text)
}

// A node is removed while it is offline, and then recovered while it reaches no other node. The
// others start one by one. None of them gives up what the majority has committed.
//
//test:medium
func TestPromise_NoLoss_ARemovedNodeThatRecoveredTakesNobodyAlong(t *testing.T) {
	vhost.Parallel(t, testARemovedNodeThatRecoveredTakesNobodyAlong)
}

func testARemovedNodeThatRecoveredTakesNobodyAlong(t testing.TB) {
	g := trio(t)
	for _, n := range g {
		n.cfg.Listen = n.address()
	}
	g[2].stop()
	err := g[0].local(func(ctx context.Context, c pb.LocalClient) error {
		_, err := c.RemoveNode(ctx, &pb.RemoveNodeRequest{Node: "gw3"})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range g[:2] { // so that neither has a quorum alone
		eventually(t, func() error { return n.role(n.cfg.Name, string(cluster.Voter), false) })
	}
	waitVoters(t, g[:2], 2)
	g[0].write("after.xml", "by the majority\n")
	waitForFile(t, "after.xml", "by the majority\n", g[:2]...)
	g[0].stop()
	g[1].stop()
	g[2].recover()
	g[2].serve()
	g[0].serve()
	// gw1 has no quorum. It refuses gw3 because of what its own log says.
	removed, err := transport.LoadIdentity(datadir.IdentityFiles(g[2].cfg))
	if err != nil {
		t.Fatal(err)
	}
	f, err := datadir.Dir(g[2].cfg.DataDir).ReadNode()
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		conn, _, err := transport.DialAs(t.Context(), g[0].address(), removed, f.Cluster, transport.Instance{Incarnation: f.CurrentIncarnation(), Start: 99, Nonce: "removed"})
		if err == nil {
			_ = conn.Close()
		}
		if !errors.Is(err, cluster.ErrNotMember) {
			return fmt.Errorf("gw1 says to gw3: %v", err)
		}
		return nil
	})
	g[1].serve()
	g[0].write("later.xml", "after the restart\n") // gw1 may have handed its vote over, so the number of voters is open
	waitForFile(t, "later.xml", "after the restart\n", g[:2]...)
	for _, n := range g[:2] {
		eventually(t, func() error { return inTheLog(n, 1) })
		if s, err := n.status(); err != nil || s.Incarnation != 1 {
			t.Errorf("%s: incarnation %d, %v", n.cfg.Name, s.Incarnation, err)
		}
	}
	waitForFile(t, "after.xml", "by the majority\n", g[:2]...)
}

// A stolen certificate without the log lets a thief claim a newer incarnation of the cluster. No
// node stops because of that.
//
//test:medium
func TestPromise_Available_AMadeUpLifeEndsNobody(t *testing.T) {
	vhost.Parallel(t, testAMadeUpLifeEndsNobody)
}

func testAMadeUpLifeEndsNobody(t testing.TB) {
	g := trio(t)
	g[2].stop()
	stolen, err := transport.LoadIdentity(datadir.IdentityFiles(g[2].cfg))
	if err != nil {
		t.Fatal(err)
	}
	f, err := datadir.Dir(g[2].cfg.DataDir).ReadNode()
	if err != nil {
		t.Fatal(err)
	}
	conn, _, err := transport.DialAs(t.Context(), g[0].address(), stolen, f.Cluster, transport.Instance{Incarnation: cluster.Incarnation(99 << 32), Start: 99, Nonce: "made-up"})
	if err == nil {
		_ = conn.Close()
		t.Fatal("they speak")
	}
	eventually(t, func() error { return g[0].checkLogged("it is not believed") })
	g[0].write("on.xml", "it goes on\n")
	waitForFile(t, "on.xml", "it goes on\n", g[:2]...)
	if s, err := g[0].status(); err != nil || s.Incarnation != 1 || !strings.Contains(s.DoubtedLife, "not believed") {
		t.Errorf("incarnation %d, %q, %v", s.Incarnation, s.DoubtedLife, err)
	}
}
