package node

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/offline"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// resolve gives the daemon an operator's decision about everything.
func (g *gateway) resolve(action string, paths ...string) (n uint64, err error) {
	req := &pb.ResolveRequest{Action: action}
	for _, p := range paths {
		req.Paths = append(req.Paths, []byte(p))
	}
	err = g.local(func(ctx context.Context, c pb.LocalClient) error {
		res, err := c.Resolve(ctx, req)
		n = res.GetResolved()
		return err
	})
	return n, err
}

// locates checks which tree and path the daemon finds for what a person types; "": none.
func (g *gateway) locates(want map[string]string) {
	g.t.Helper()
	err := g.local(func(ctx context.Context, c pb.LocalClient) error {
		for typed, means := range want {
			res, err := c.Locate(ctx, &pb.LocateRequest{Paths: [][]byte{[]byte(typed)}})
			got := res.GetTree()
			for _, p := range res.GetPaths() {
				got += " " + string(p)
			}
			if got != means || (err == nil) != (means != "") {
				g.t.Errorf("%s is %q, want %q: %v", typed, got, means, err)
			}
		}
		return nil
	})
	if err != nil {
		g.t.Error(err)
	}
}

// The link to the current release is switched, and the operator approves that at once. The
// daemon has not noticed the other directory yet, because no file event tells it.
func TestCommandsLookBeforeTheySayThatNothingIsHeld(t *testing.T) {
	vhost.Parallel(t, testCommandsLookBeforeTheySayThatNothingIsHeld)
}

func testCommandsLookBeforeTheySayThatNothingIsHeld(t testing.TB) {
	g, other := newGateway(t, "gw1"), newGateway(t, "gw2")
	root := g.cfg.Trees[0].Path
	release := func(name string) {
		t.Helper()
		if err := errors.Join(os.MkdirAll(root+name, 0o755), os.Symlink(root+name, root+".next"), os.Rename(root+".next", root)); err != nil {
			t.Fatal(err)
		}
	}
	release(".v1")
	if _, err := offline.Init(t.Context(), g.cfg); err != nil {
		t.Fatal(err)
	}
	g.run()
	if err := other.join(g, g.token(time.Minute, 1)); err != nil {
		t.Fatal(err)
	}
	other.run()
	g.write("orders.xml", "old")
	waitForFile(t, "orders.xml", "old", g, other)
	eventually(t, func() error { // nothing is under way that would find the next link
		st, err := g.status()
		if err == nil && st.Trees[0].Applied < st.Revision {
			err = errors.New("it is not at rest")
		}
		return err
	})

	if n, err := g.resolve("approve"); n != 0 || err != nil {
		t.Errorf("approved %d where nothing is held: %v", n, err)
	}
	release(".v2")
	g.write("orders.xml", "new")
	waitForFile(t, "orders.xml", "new", g, other) // a switched link is a deployment
	g.locates(map[string]string{
		root + "/orders.xml": "server orders.xml", root + ".v2/orders.xml": "server orders.xml", root: "server", ".": "server", root + ".v1/orders.xml": "",
	})

	release(".v3")
	err := g.local(func(ctx context.Context, c pb.LocalClient) error {
		res, err := c.Held(ctx, &pb.HeldRequest{Look: true})
		if err == nil && (len(res.GetItems()) != 1 || res.GetItems()[0].GetGuard() != "root") {
			t.Errorf("held: %v", res.GetItems())
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	if n, err := g.resolve("restore"); n != 1 || err != nil {
		t.Errorf("restored %d: %v", n, err)
	}
	waitForFile(t, "orders.xml", "new", g, other)
	eventually(t, func() error { // gw1 is told where the files are held
		if err := os.RemoveAll(other.cfg.Trees[0].Path); err != nil {
			return err
		}
		return g.local(func(ctx context.Context, c pb.LocalClient) error {
			res, err := c.Resolve(ctx, &pb.ResolveRequest{Action: "approve"})
			if err == nil && !strings.Contains(res.GetNote(), "held on gw2: repeat the command with --node gw2") {
				err = errors.New("it does not name gw2")
			}
			return err
		})
	})
}
