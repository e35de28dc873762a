package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/testbed/output"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// gateway is one node of a test, with its settings and its logger. While it runs, stop stops it.
type gateway struct {
	t    testing.TB
	cfg  config.Config
	log  *output.Buffer
	stop func()
}

func newGateway(t testing.TB, name string) *gateway {
	t.Helper()
	dir := t.TempDir()
	cfg := config.Default()
	cfg.DataDir, cfg.Name = filepath.Join(dir, "data"), name
	cfg.Listen, cfg.HTTP = "127.0.0.1:0", ""
	cfg.FreeReserve = 1 << 20
	cfg.Trees = []config.Tree{{Name: "server", Path: filepath.Join(dir, "tree")}}
	g := &gateway{t: t, cfg: cfg, log: &output.Buffer{}}
	t.Cleanup(func() {
		if g.stop != nil {
			g.stop()
		}
		if t.Failed() {
			lines := strings.Split(g.log.String(), "\n")
			t.Logf("---- %s\n%s", name, strings.Join(lines[max(0, len(lines)-40):], "\n"))
		}
	})
	return g
}

// run starts the node and returns once it answers. Stopping it must succeed, however long a busy
// disk takes. Otherwise the node would still write while the test's directories are removed.
func (g *gateway) run() *gateway {
	g.t.Helper()
	return g.runTuned(raftstore.Tuning{})
}

func (g *gateway) runTuned(tuning raftstore.Tuning) *gateway {
	g.t.Helper()
	tuning.Lease = time.Second // the longest that Raft allows, because a busy machine delays heartbeats
	logger := slog.New(slog.NewTextHandler(g.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	n, err := Open(g.cfg, Options{Version: "test", Patience: patience, Log: logger, Tuning: tuning, Host: platform.From(g.t.Context())})
	if err != nil {
		g.t.Fatalf("%s: %v", g.cfg.Name, err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(g.t.Context()))
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	g.stop = func() {
		g.t.Helper()
		g.stop = nil
		cancel()
		if err := <-ended; err != nil {
			g.t.Errorf("%s ended with %v", g.cfg.Name, err)
		}
	}
	eventually(g.t, func() error { _, err := g.status(); return err })
	return g
}

func (g *gateway) local(fn func(context.Context, pb.LocalClient) error) error {
	ctx, cancel := context.WithTimeout(g.t.Context(), patience)
	defer cancel()
	conn, err := local.Dial(ctx, g.cfg.DataDir)
	if err != nil {
		return err
	}
	defer conn.Close()
	return fn(ctx, pb.NewLocalClient(conn))
}

func (g *gateway) status() (s status.Status, err error) {
	err = g.local(func(ctx context.Context, c pb.LocalClient) error {
		res, err := c.Status(ctx, &pb.StatusRequest{})
		if err != nil {
			return err
		}
		return json.Unmarshal(res.GetJson(), &s)
	})
	return s, err
}

func (g *gateway) token(ttl time.Duration, uses uint32) (tok string) {
	g.t.Helper()
	err := g.local(func(ctx context.Context, c pb.LocalClient) error {
		res, err := c.Token(ctx, &pb.TokenRequest{TtlNs: int64(ttl), Uses: uses})
		tok = res.GetToken()
		return err
	})
	if err != nil {
		g.t.Fatal(err)
	}
	return tok
}

// address is where the node listens now.
func (g *gateway) address() string {
	g.t.Helper()
	s, err := g.status()
	if err != nil {
		g.t.Fatal(err)
	}
	return s.Node.Address
}

func (g *gateway) join(via *gateway, token string) error {
	_, err := offline.Join(g.t.Context(), g.cfg, offline.JoinOptions{Via: via.address(), Token: token, Version: "test"})
	return err
}

func (g *gateway) write(path, text string) {
	g.t.Helper()
	file := filepath.Join(g.cfg.Trees[0].Path, path)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		g.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		g.t.Fatal(err)
	}
}

func (g *gateway) reads(path, want string) error {
	b, err := os.ReadFile(filepath.Join(g.cfg.Trees[0].Path, path))
	if err != nil {
		return err
	}
	if string(b) != want {
		return fmt.Errorf("%s on %s reads %q, want %q", path, g.cfg.Name, b, want)
	}
	return nil
}

// patience ends a test that hangs. No busy machine needs so long.
const patience = 2 * time.Minute

func eventually(t testing.TB, ask func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for try := 0; ; try++ { // constant questions would take the processor from the nodes in this process
		err := ask()
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
			t.Fatalf("not within %s: %v", patience, err)
		case <-time.After(min(time.Duration(try+1)*10*time.Millisecond, 200*time.Millisecond)):
		}
	}
}

// waitForFile waits until a file has this content on all nodes.
func waitForFile(t testing.TB, path, want string, nodes ...*gateway) {
	t.Helper()
	eventually(t, func() error {
		for _, g := range nodes {
			if err := g.reads(path, want); err != nil {
				return err
			}
		}
		return nil
	})
}

// trio boots three nodes and waits until all of them vote.
func trio(t testing.TB) [3]*gateway {
	t.Helper()
	var g [3]*gateway
	for i := range g {
		g[i] = newGateway(t, fmt.Sprintf("gw%d", i+1))
	}
	if _, err := offline.Init(t.Context(), g[0].cfg); err != nil {
		t.Fatal(err)
	}
	g[0].run()
	for _, n := range g[1:] {
		if err := n.join(g[0], g[0].token(time.Minute, 1)); err != nil {
			t.Fatal(err)
		}
		n.run()
	}
	waitVoters(t, g[:], 3)
	return g
}

func waitVoters(t testing.TB, nodes []*gateway, want int) {
	t.Helper()
	eventually(t, func() error {
		for _, g := range nodes {
			s, err := g.status()
			if err != nil {
				return err
			}
			voters := 0
			for _, m := range s.Members {
				if m.Alive && m.Votes {
					voters++
				}
			}
			if voters != want || s.Leader == "" {
				return fmt.Errorf("%s sees %d voters of %+v, leader %q", g.cfg.Name, voters, s.Members, s.Leader)
			}
		}
		return nil
	})
}

// This test stays on real time, so that it covers the sockets and the file events of the real machine.
func TestThreeNodesHoldTheSameTree(t *testing.T) {
	t.Parallel()
	g := trio(t)
	for i, n := range g {
		path, text := fmt.Sprintf("api/from-%d.xml", i), fmt.Sprintf("written on %s\n", n.cfg.Name)
		n.write(path, text)
		waitForFile(t, path, text, g[:]...)
	}
	if err := os.Remove(filepath.Join(g[1].cfg.Trees[0].Path, "api/from-0.xml")); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		for _, n := range g {
			if _, err := os.Stat(filepath.Join(n.cfg.Trees[0].Path, "api/from-0.xml")); !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%s still has the deleted file: %v", n.cfg.Name, err)
			}
		}
		return nil
	})
	g[2].waitsFor(3)
	digests := map[string]bool{}
	for _, n := range g {
		s, err := n.status()
		if err != nil {
			t.Fatal(err)
		}
		digests[s.Trees[0].RootDigest] = true
		if s.Trees[0].Files != 2 || s.Trees[0].Held != 0 {
			t.Errorf("%s: %+v", n.cfg.Name, s.Trees[0])
		}
	}
	if len(digests) != 1 {
		t.Errorf("root digests differ: %v", digests)
	}
}

//test:medium
func TestRestartAtAnotherAddress(t *testing.T) { vhost.Parallel(t, testRestartAtAnotherAddress) }

func testRestartAtAnotherAddress(t testing.TB) {
	g := trio(t)
	was := g[1].address()
	g[1].stop()
	g[0].write("while-away.xml", "x\n")
	waitForFile(t, "while-away.xml", "x\n", g[0], g[2])
	g[1].run() // port 0: another port
	if now := g[1].address(); now == was {
		t.Fatalf("still at %s", was)
	}
	waitForFile(t, "while-away.xml", "x\n", g[1])
	g[1].write("back.xml", "y\n")
	waitForFile(t, "back.xml", "y\n", g[:]...)
	eventually(t, func() error {
		s, err := g[0].status()
		if err != nil {
			return err
		}
		for _, m := range s.Members {
			if m.Name == "gw2" && m.Address == g[1].address() {
				return nil
			}
		}
		return fmt.Errorf("gw1 sees %+v", s.Members)
	})
}

//test:medium
func TestAllAddressesChangeAtOnceAndASeedHelps(t *testing.T) {
	vhost.Parallel(t, testAllAddressesChangeAtOnceAndASeedHelps)
}

func testAllAddressesChangeAtOnceAndASeedHelps(t testing.TB) {
	g := trio(t)
	g[0].write("before.xml", "x\n")
	waitForFile(t, "before.xml", "x\n", g[:]...)
	for _, n := range g {
		n.stop()
	}
	g[0].run()
	for _, n := range g[1:] {
		n.cfg.Seeds = []string{g[0].address()}
		n.run()
	}
	waitVoters(t, g[:], 3)
	g[2].write("after.xml", "y\n")
	waitForFile(t, "after.xml", "y\n", g[:]...)
}

func TestInitRefusesWhatIsThere(t *testing.T) { vhost.Parallel(t, testInitRefusesWhatIsThere) }

func testInitRefusesWhatIsThere(t testing.TB) {
	g := newGateway(t, "gw1")
	if _, err := offline.Init(t.Context(), g.cfg); err != nil {
		t.Fatal(err)
	}
	var exists *datadir.ExistsError
	if _, err := offline.Init(t.Context(), g.cfg); !errors.As(err, &exists) {
		t.Errorf("second init: %v", err)
	}
	g.run()
	var running *datadir.RunningError
	if _, err := Open(g.cfg, Options{}); !errors.As(err, &running) {
		t.Errorf("second daemon: %v", err)
	}
	again := newGateway(t, "gw2")
	again.cfg.Trees = g.cfg.Trees
	eventually(t, func() error {
		_, err := vfs.MarkerOf(g.cfg.Trees[0].Path)
		return err
	})
	if _, err := offline.Init(t.Context(), again.cfg); err == nil || !strings.Contains(err.Error(), "belongs to cluster") {
		t.Errorf("a marked root: %v", err)
	}
}

//test:medium
func TestResyncWithoutDaemon(t *testing.T) { vhost.Parallel(t, testResyncWithoutDaemon) }

func testResyncWithoutDaemon(t testing.TB) {
	g := trio(t)
	g[2].stop()
	g[0].write("from-gw1.xml", "x\n")
	waitForFile(t, "from-gw1.xml", "x\n", g[0], g[1])
	g[2].write("from-gw3.xml", "y\n")
	dry := func() (diffs []string) {
		err := Resync(t.Context(), g[2].cfg, ResyncOptions{DryRun: true, Log: quiet()}, func(ev *pb.ResyncEvent) error {
			if d := ev.GetDifference(); d != nil {
				diffs = append(diffs, fmt.Sprintf("%s %s %v", d.GetWhat(), d.GetPath(), d.GetLocal()))
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		return diffs
	}
	if got := strings.Join(dry(), ", "); got != "add from-gw1.xml false, add from-gw3.xml true" {
		t.Errorf("dry run: %s", got)
	}
	if err := g[2].reads("from-gw1.xml", "x\n"); err == nil {
		t.Error("the dry run changed the tree")
	}
	var sum *pb.Summary
	err := Resync(t.Context(), g[2].cfg, ResyncOptions{Log: quiet()}, func(ev *pb.ResyncEvent) error {
		if ev.GetSummary() != nil {
			sum = ev.GetSummary()
		}
		return nil
	})
	if err != nil || sum.GetHeld() != 0 || sum.GetApplied() < sum.GetRevision() {
		t.Fatalf("%v %v", sum, err)
	}
	if err := g[2].reads("from-gw1.xml", "x\n"); err != nil {
		t.Error(err)
	}
	waitForFile(t, "from-gw3.xml", "y\n", g[:]...)
	if got := dry(); len(got) != 0 {
		t.Errorf("still differs: %v", got)
	}
}

//test:medium
func TestRemovedNodeIsOut(t *testing.T) { vhost.Parallel(t, testRemovedNodeIsOut) }

func testRemovedNodeIsOut(t testing.TB) {
	g := trio(t)
	err := g[0].local(func(ctx context.Context, c pb.LocalClient) error {
		_, err := c.RemoveNode(ctx, &pb.RemoveNodeRequest{Node: "gw3"})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	waitVoters(t, g[:2], 1) // both know of the removal
	g[1].write("without-gw3.xml", "x\n")
	waitForFile(t, "without-gw3.xml", "x\n", g[:2]...)
	remove := func(n *gateway) error {
		return n.local(func(ctx context.Context, c pb.LocalClient) error {
			_, err := c.RemoveNode(ctx, &pb.RemoveNodeRequest{Node: "gw3"})
			return err
		})
	}
	if err := remove(g[1]); err == nil || !strings.Contains(err.Error(), `no member is called "gw3"`) {
		t.Errorf("removed again: %v", err)
	}
	// The removed node does not learn this from the log. The refusals of the others are enough.
	eventually(t, func() error {
		if s, err := g[2].status(); err != nil || s.Node.Role != "removed" || s.Quorum {
			return fmt.Errorf("the removed node says that it is a %s (quorum: %t), %v", s.Node.Role, s.Quorum, err)
		}
		return nil
	})
	if err := remove(g[2]); !errors.Is(err, cluster.ErrNotMember) || errors.Is(err, cluster.ErrNoQuorum) {
		t.Errorf("a removed node says %v, want ErrNotMember", err)
	}
	g[2].write("stays-here.xml", "y\n")
	g[2].stop()
	g[2].run()
	if err := g[0].reads("stays-here.xml", "y\n"); err == nil {
		t.Error("a removed node's edit was taken")
	}
}
