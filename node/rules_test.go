package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/offline"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

// setRules replaces the cluster's rules, and waits until all members follow them.
func (g *gateway) setRules(set rules.Set) {
	g.t.Helper()
	var expected uint64
	eventually(g.t, func() error {
		return g.local(func(ctx context.Context, c pb.LocalClient) error {
			res, err := c.Rules(ctx, &pb.RulesRequest{})
			if expected = rules.Find(res.GetRules().GetTrees(), "server").GetVersion(); err == nil && expected == 0 {
				return errors.New("the tree does not have its first rules yet")
			}
			return err
		})
	})
	err := g.local(func(ctx context.Context, c pb.LocalClient) error {
		done, err := c.SetRules(ctx, &pb.PutRules{Tree: "server", Expected: expected, Rules: set.Proto()})
		if err != nil {
			return err
		}
		_, err = c.Rules(ctx, &pb.RulesRequest{Ask: &pb.ReportRulesRequest{AwaitVersion: done.GetVersion()}})
		return err
	})
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g *gateway) ignores(patterns ...string) error {
	s, err := g.status()
	if err == nil && (len(s.Trees) != 1 || s.Trees[0].Preset != "nginx" || !slices.Equal(s.Trees[0].Ignore, patterns)) {
		err = fmt.Errorf("%s has the trees %+v", g.cfg.Name, s.Trees)
	}
	return err
}

func TestClusterRulesReachAnObserverAndDeleteNothing(t *testing.T) {
	vhost.Parallel(t, testClusterRulesReachAnObserverAndDeleteNothing)
}

func testClusterRulesReachAnObserverAndDeleteNothing(t testing.TB) {
	first, second := newGateway(t, "gw1"), newGateway(t, "gw2")
	if _, err := offline.Init(t.Context(), first.cfg); err != nil {
		t.Fatal(err)
	}
	first.run().write("a.log", "a")
	first.setRules(rules.Set{rules.Preset: {"nginx"}, rules.Ignore: {"*.x"}})
	join := offline.JoinOptions{Via: first.address(), Token: first.token(time.Minute, 1), Version: "test", Follower: true}
	if _, err := offline.Join(t.Context(), second.cfg, join); err != nil {
		t.Fatal(err)
	}
	if cfg, err := config.Load(second.cfg.DataDir, config.Source{}); err != nil || len(rules.Own(cfg.Guard, cfg.Trees[0])) > 0 {
		t.Fatalf("the joiner has copied rules: %+v, %v", cfg.Trees, err)
	}
	first.stop()
	if err := second.run().ignores("*.x"); err != nil { // it has no log yet
		t.Fatal(err)
	}
	second.stop()
	second.cfg.Seeds = []string{first.run().address()}
	waitForFile(t, "a.log", "a", second.run())

	first.setRules(rules.Set{rules.Preset: {"nginx"}, rules.Ignore: {"*.log"}})
	eventually(t, func() error { return second.ignores("*.log") })
	if err := os.Remove(filepath.Join(first.cfg.Trees[0].Path, "a.log")); err != nil {
		t.Fatal(err)
	}
	first.write("b.log", "b")
	first.write("c.conf", "c")
	waitForFile(t, "c.conf", "c", second)
	if second.reads("b.log", "b") == nil {
		t.Error("an ignored file was replicated")
	}
	first.setRules(rules.Set{rules.Preset: {"nginx"}})
	waitForFile(t, "b.log", "b", second)
	waitForFile(t, "a.log", "a", first, second)
}
