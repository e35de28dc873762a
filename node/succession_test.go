package node

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// up runs the node as `gatesync up` does, with a token that may change.
func (g *gateway) up(token func() string) {
	g.t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(g.t.Context()))
	ended := make(chan error, 1)
	go func() {
		ended <- Serve(ctx, g.cfg, Options{
			Version: "test", Patience: patience, Log: slog.New(slog.NewTextHandler(g.log, nil)), Host: platform.From(ctx),
			Credential: func() (Credential, error) { return Credential{Token: token()}, nil },
		})
	}()
	g.stop = func() {
		g.stop = nil
		cancel()
		if err := <-ended; err != nil {
			g.t.Errorf("%s ended with %v", g.cfg.Name, err)
		}
	}
}

// awaitStatus returns the first status that meets a condition.
func (g *gateway) awaitStatus(ok func(status.Status) bool) (s status.Status) {
	g.t.Helper()
	eventually(g.t, func() (err error) {
		if s, err = g.status(); err == nil && !ok(s) {
			err = fmt.Errorf("%s: %+v", g.cfg.Name, s)
		}
		return err
	})
	return s
}

// joinWithLeader returns the cluster's decision about a join. A member cannot decide during an election,
// which a busy machine can cause at any time. The joiner then follows the advice to ask again.
func (g *gateway) joinWithLeader(opts offline.JoinOptions) (made offline.Made, err error) {
	g.t.Helper()
	eventually(g.t, func() error {
		made, err = offline.Join(g.t.Context(), g.cfg, opts)
		if err != nil && strings.Contains(err.Error(), "try again in a moment") {
			return err
		}
		return nil
	})
	return made, err
}

//test:medium
func TestEmptyNodesTakeThePlacesOfSilentMembers(t *testing.T) {
	vhost.Parallel(t, testEmptyNodesTakeThePlacesOfSilentMembers)
}

func testEmptyNodesTakeThePlacesOfSilentMembers(t testing.TB) {
	g := trio(t)
	g[0].write("a.xml", "a")
	waitForFile(t, "a.xml", "a", g[:]...)
	token := g[0].token(time.Hour, 9)

	via := offline.JoinOptions{Via: g[1].address(), Token: token, Version: "test"}
	intruder := newGateway(t, "gw3")
	if _, err := intruder.joinWithLeader(via); err == nil || !strings.Contains(err.Error(), "which answers at") {
		t.Fatalf("the name of a living member: %v", err)
	}
	intruder.cfg.Name, intruder.cfg.Advertise = "gw4", g[2].address()
	if _, err := intruder.joinWithLeader(via); err == nil || !strings.Contains(err.Error(), "--advertise") {
		t.Fatalf("the address of a living member: %v", err)
	}

	// The first joiner loses its disk before it has run. The second one has only the address.
	displaced, address := g[2], g[2].address()
	displaced.stop()
	g[0].write("b.xml", "b") // gw3 may have led, and a single join does not wait for an election
	waitForFile(t, "b.xml", "b", g[:2]...)
	lost := newGateway(t, "gw3")
	lost.cfg.Listen = address
	if _, err := lost.joinWithLeader(via); err != nil {
		t.Fatal(err)
	}
	g[2] = newGateway(t, "host")
	g[2].cfg.Listen = address
	made, err := g[2].joinWithLeader(offline.JoinOptions{Via: g[1].address(), Token: token, FindName: true})
	if err != nil || made.Name != "gw3" || made.Replaced == "" {
		t.Fatalf("%+v, %v", made, err)
	}
	g[2].cfg.Name = made.Name
	g[2].run()
	waitVoters(t, g[:], 3)

	g[0].stop() // it has led so far
	g[0] = newGateway(t, "gw1")
	eventually(t, func() error { return g[0].join(g[1], token) })
	g[0].run()
	waitVoters(t, g[:], 3)
	waitForFile(t, "a.xml", "a", g[:]...)

	// The old disk returns while its successor restarts.
	successor := g[2].awaitStatus(func(s status.Status) bool { return len(s.Members) == 3 }).Node.ID
	g[2].stop()
	displaced.write("edit.xml", "mine")
	displaced.up(func() string { return token })
	waitForFile(t, "edit.xml", "mine", g[1])
	g[1].awaitStatus(func(s status.Status) bool {
		kept := slices.ContainsFunc(s.Members, func(m status.MemberStatus) bool { return m.ID == successor && m.Name == "gw3" })
		return len(s.Members) == 4 && kept
	})
}

//test:medium
func TestARemovedNodeRejoinsWithAValidToken(t *testing.T) {
	vhost.Parallel(t, testARemovedNodeRejoinsWithAValidToken)
}

func testARemovedNodeRejoinsWithAValidToken(t testing.TB) {
	a, b := newGateway(t, "gw1"), newGateway(t, "gw2")
	if _, err := offline.Init(t.Context(), a.cfg); err != nil {
		t.Fatal(err)
	}
	a.run().write("a.xml", "a")
	var token atomic.Pointer[string]
	revoked := a.token(time.Hour, 9)
	token.Store(&revoked)
	current := func() string { return *token.Load() }
	if err := b.join(a, current()); err != nil {
		t.Fatal(err)
	}
	b.up(current)
	waitForFile(t, "a.xml", "a", b)
	if err := a.local(func(ctx context.Context, c pb.LocalClient) error {
		_, err := c.RemoveNode(ctx, &pb.RemoveNodeRequest{Node: "gw2"})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	b.awaitStatus(func(s status.Status) bool { return strings.Contains(s.RejoinRefusal, "does not know the token") })
	b.write("a.xml", "edited outside")
	b.write("b.xml", "new")

	valid := a.token(time.Hour, 9)
	token.Store(&valid)
	waitForFile(t, "a.xml", "a", a, b)
	b.awaitStatus(func(s status.Status) bool { return len(s.Trees) == 1 && s.Trees[0].Held == 1 }) // b.xml
	b.write("a.xml", "edited as a member")
	waitForFile(t, "a.xml", "edited as a member", a)

	// A node that has lost its log takes its own place. It must have recorded its own commit before,
	// because otherwise its next edit of that file is a conflict.
	committed, err := a.status()
	if err != nil {
		t.Fatal(err)
	}
	b.awaitStatus(func(s status.Status) bool { return len(s.Trees) == 1 && s.Trees[0].Applied >= committed.Revision })
	b.stop()
	if err := os.RemoveAll(datadir.Dir(b.cfg.DataDir).Raft()); err != nil {
		t.Fatal(err)
	}
	b.write("a.xml", "newer")
	b.up(current)
	waitForFile(t, "a.xml", "newer", a)
	a.awaitStatus(func(s status.Status) bool { return len(s.Members) == 2 })
	retired, err := os.ReadDir(b.cfg.DataDir)
	retired = slices.DeleteFunc(retired, func(e os.DirEntry) bool { return !strings.HasPrefix(e.Name(), "node.json.old-") })
	if err != nil || len(retired) != 1 {
		t.Errorf("files of earlier nodes: %v, %v", retired, err)
	}
}

//test:medium
func TestTwoClustersWithOneIDReportEachOther(t *testing.T) {
	vhost.Parallel(t, testTwoClustersWithOneIDReportEachOther)
}

func testTwoClustersWithOneIDReportEachOther(t testing.TB) {
	old, restored := newGateway(t, "gw1"), newGateway(t, "gw2")
	if _, err := offline.Init(t.Context(), old.cfg); err != nil {
		t.Fatal(err)
	}
	old.run().write("a.xml", "a")
	old.cfg.Listen = old.awaitStatus(func(s status.Status) bool { return s.Revision > 0 }).Node.Address
	old.stop()
	var backup bytes.Buffer
	if _, err := offline.Backup(t.Context(), old.cfg, "test", &backup); err != nil {
		t.Fatal(err)
	}
	if _, _, err := offline.RestoreCluster(restored.cfg, &backup); err != nil {
		t.Fatal(err)
	}
	old.run()
	restored.run()
	for _, g := range []*gateway{old, restored} {
		s := g.awaitStatus(func(s status.Status) bool { return len(s.OtherClusters) == 1 && s.Quorum })
		findings := diagnosis.Diagnose(s, time.Now())
		reported := slices.ContainsFunc(findings, func(f status.Finding) bool { return f.Code == diagnosis.TwoClusters })
		if !reported || s.OtherClusters[0].Newer != (g == old) {
			t.Errorf("%s: %+v, %+v", g.cfg.Name, s.OtherClusters, s.Findings)
		}
	}
}
