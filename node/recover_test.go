package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/backup"
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/offline"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// serve runs a node that may have to rejoin, as the daemon does.
func (g *gateway) serve() {
	g.t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(g.t.Context()))
	ended := make(chan error, 1)
	logger := slog.New(slog.NewTextHandler(g.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	go func() {
		ended <- Serve(ctx, g.cfg, Options{Version: "test", Patience: time.Minute, Log: logger, Host: platform.From(ctx)})
	}()
	g.stop = func() {
		g.stop = nil
		cancel()
		if err := <-ended; err != nil {
			g.t.Errorf("%s ended with %v", g.cfg.Name, err)
		}
	}
	eventually(g.t, func() error { _, err := g.status(); return err })
}

func (g *gateway) recover() offline.Recovered {
	g.t.Helper()
	r, err := offline.OpenRecovery(g.t.Context(), g.cfg)
	if err != nil {
		g.t.Fatal(err)
	}
	done, err := r.Do()
	if err = errors.Join(err, r.Close()); err != nil {
		g.t.Fatal(err)
	}
	return done
}

// By mistake, two of three nodes are recovered separately, and both continue. When they meet, one
// incarnation yields to the other, and its files are kept aside. The third node, which was not
// told, joins the same cluster.
//
//test:medium
func TestPromise_Converge_TwoRecoveredNodesBecomeOneCluster(t *testing.T) {
	vhost.Parallel(t, testTwoRecoveredNodesBecomeOneCluster)
}

func testTwoRecoveredNodesBecomeOneCluster(t testing.TB) {
	g := trio(t)
	g[0].write("a.xml", "before\n")
	waitForFile(t, "a.xml", "before\n", g[:]...)
	for _, n := range g {
		n.cfg.Listen = n.address() // the nodes find each other at their old addresses
	}
	for _, n := range g {
		n.stop()
	}
	g[0].recover()
	g[0].serve()
	g[0].write("zero.xml", "of the one\n")
	waitForFile(t, "zero.xml", "of the one\n", g[0])
	eventually(t, func() error { return inTheLog(g[0], 2) })
	g[0].stop()

	g[1].recover()
	g[1].serve()
	g[1].write("one.xml", "of the other\n")
	eventually(t, func() error { return inTheLog(g[1], 2) })
	g[0].serve()
	g[2].serve()
	waitVoters(t, g[:], 3)
	eventually(t, func() error { // earlier writes would not be part of the incarnation that stays
		for _, n := range g {
			if s, err := n.status(); err != nil || len(s.Trees) == 0 || s.Trees[0].Applied < s.Revision || len(s.Trees[0].Notices) > 0 {
				return errors.Join(err, errors.New(n.cfg.Name+" has not caught up"))
			}
		}
		return nil
	})
	g[2].write("end.xml", "of all\n")
	waitForFile(t, "end.xml", "of all\n", g[:]...)
	waitForFile(t, "a.xml", "before\n", g[:]...)
	won, lost, winner, loser := "zero.xml", "one.xml", g[0], g[1]
	eventually(t, func() error { // the third node shows which incarnation won
		if g[2].reads("zero.xml", "of the one\n") == nil {
			return nil
		}
		err := g[2].reads("one.xml", "of the other\n")
		if err == nil {
			won, lost, winner, loser = "one.xml", "zero.xml", g[1], g[0]
		}
		return err
	})
	eventually(t, func() error {
		for _, n := range g {
			if _, err := os.Stat(n.cfg.Trees[0].Path + "/" + won); err != nil {
				return err
			}
			if _, err := os.Stat(n.cfg.Trees[0].Path + "/" + lost); err == nil {
				return errors.New(lost + " still stands on " + n.cfg.Name)
			}
		}
		return nil
	})
	eventually(t, func() error {
		s, err := loser.status()
		if err == nil && s.Trees[0].Conflicts != 1 {
			err = fmt.Errorf("the life that yielded kept aside: %+v", s.Trees)
		}
		return err
	})
	if s, err := winner.status(); err != nil || s.Trees[0].Conflicts != 0 {
		t.Errorf("the life that goes on kept aside: %+v, %v", s.Trees, err)
	}
	if _, err := os.Stat(string(datadir.Dir(g[2].cfg.DataDir).OldRaft(2 << 32))); err != nil {
		t.Errorf("the third did not keep its log: %v", err)
	}
}

// A node keeps running while the cluster is recovered beside it. It hears of that and rejoins in
// the same process, without an operator.
//
//test:medium
func TestPromise_Available_ARunningSurvivorRejoins(t *testing.T) {
	vhost.Parallel(t, testARunningSurvivorRejoins)
}

func testARunningSurvivorRejoins(t testing.TB) {
	g := trio(t)
	g[0].write("a.xml", "before\n")
	waitForFile(t, "a.xml", "before\n", g[:]...)
	for _, n := range g {
		n.cfg.Listen = n.address()
	}
	for _, n := range g {
		n.stop()
	}
	g[0].recover()
	g[2].serve()
	g[2].write("alone.xml", "without a quorum\n")
	r, err := offline.OpenRecovery(t.Context(), g[1].cfg) // two of three voters are no lost majority
	if err != nil {
		t.Fatal(err)
	}
	var alive *offline.AliveError
	if _, err := r.Do(); !errors.As(err, &alive) || alive.Alive != 2 {
		t.Errorf("recover beside a voter that answers: %v", err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	g[0].serve()
	eventually(t, func() error {
		s, err := g[2].status()
		if err == nil && (s.Incarnation != 2 || s.Leader == "" || len(s.Trees) == 0 || s.Trees[0].Conflicts != 1 || len(s.Trees[0].Notices) > 0) {
			err = errors.New("it has not rejoined")
		}
		return err
	})
	g[2].write("b.xml", "after\n")
	waitForFile(t, "b.xml", "after\n", g[0], g[2])
	if _, err := os.Stat(g[2].cfg.Trees[0].Path + "/alone.xml"); err == nil {
		t.Error("what the recovered cluster does not hold still stands")
	}
	if s, err := g[0].status(); err != nil || len(s.Members) != 3 {
		t.Errorf("members %+v, %v", s.Members, err)
	}
}

func inTheLog(g *gateway, revision uint64) error {
	s, err := g.status()
	if err == nil && s.Revision < revision {
		err = errors.New("not yet committed")
	}
	return err
}

// The power fails during `recover`. The next start completes it, or finds everything as it was.
//
//test:medium
func TestRecoverIsInterrupted(t *testing.T) { vhost.Parallel(t, testRecoverIsInterrupted) }

func testRecoverIsInterrupted(t testing.TB) {
	g := trio(t)
	g[0].write("a.xml", "before\n")
	waitForFile(t, "a.xml", "before\n", g[:]...)
	g[1].stop()
	g[2].stop()
	g[0].stop()
	d := datadir.Dir(g[0].cfg.DataDir)
	before, err := d.ReadNode()
	if err != nil {
		t.Fatal(err)
	}
	// Interrupted before the decisive step: half of a new log exists.
	if err := os.MkdirAll(d.NewRaft()+"/snapshots/half", 0o700); err != nil {
		t.Fatal(err)
	}
	done := g[0].recover()
	// Interrupted right after it.
	if err := errors.Join(os.Rename(done.OldLog, d.NewRaft()), d.WriteNode(before)); err != nil {
		t.Fatal(err)
	}
	g[0].serve()
	if _, err := os.Stat(done.OldLog); err != nil {
		t.Errorf("the old log: %v", err)
	}
	g[0].write("b.xml", "after\n")
	eventually(t, func() error { return inTheLog(g[0], 2) })
	f, err := d.ReadNode()
	if err != nil || f.Incarnation.Number() != 2 || f.Trees[0].Generation != uint64(f.Incarnation) || f.Trees[0].KeepFrom != 1 {
		t.Errorf("%+v, %v", f, err)
	}
	g[0].stop()
	if begun, err := raftstore.Begun(d.Raft()); err != nil || begun != f.Incarnation {
		t.Errorf("the log is of incarnation %v, %v", begun, err)
	}
	// This node is now the only voter, so a second `recover` has nothing to do.
	r, err := offline.OpenRecovery(t.Context(), g[0].cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Do(); err == nil || !strings.Contains(err.Error(), "only voter") {
		t.Errorf("recover of a cluster that needs none: %v", err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
}

// A node that starts again after the majority was lost knows all that was committed.
// Its backup holds all of it, both from the daemon and from the stopped node.
//
//test:medium
func TestPromise_NoLoss_NoBackupOfLessThanWasCommitted(t *testing.T) {
	vhost.Parallel(t, testNoBackupOfLessThanWasCommitted)
}

func testNoBackupOfLessThanWasCommitted(t testing.TB) {
	g := trio(t)
	g[0].write("a.xml", "committed\n")
	waitForFile(t, "a.xml", "committed\n", g[:]...)
	before, err := g[0].status()
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range g {
		n.stop()
	}
	last, err := datadir.ReadSeen(datadir.Dir(g[0].cfg.DataDir).SeenPath())
	if err != nil {
		t.Fatal(err)
	}
	complete := func(name string, b *bytes.Buffer) {
		t.Helper()
		_, sum, err := backup.Read(b, nil)
		if err != nil || sum.Revision != before.Revision || sum.Blobs == 0 {
			t.Errorf("%s: %+v, %v; revision %d was committed", name, sum, err, before.Revision)
		}
	}
	for range 2 { // starts
		g[0].serve()
		var out bytes.Buffer
		err = g[0].local(func(ctx context.Context, c pb.LocalClient) error {
			stream, err := c.Backup(ctx, &pb.BackupRequest{})
			for err == nil {
				var chunk *pb.BackupChunk
				if chunk, err = stream.Recv(); err == nil {
					out.Write(chunk.GetData())
				}
			}
			return err
		})
		if !errors.Is(err, io.EOF) {
			t.Errorf("a backup without a quorum: %v", err)
		}
		complete("the daemon's backup", &out)
		g[0].stop()
	}
	now, err := datadir.ReadSeen(datadir.Dir(g[0].cfg.DataDir).SeenPath())
	if err != nil || now.Applied < last.Applied || now.Revision < last.Revision {
		t.Errorf("known to be committed: %d (revision %d), before that %d (%d); %v", now.Applied, now.Revision, last.Applied, last.Revision, err)
	}
	var out bytes.Buffer
	if _, err := offline.Backup(t.Context(), g[0].cfg, "test", &out); err != nil {
		t.Fatal(err)
	}
	complete("the stopped node's backup", &out)
}

// An operator may take long to confirm a recovery, so the other nodes are asked again. A removed
// node cannot be recovered.
//
//test:medium
func TestRecoverAsksAgainAndRefusesTheRemoved(t *testing.T) {
	vhost.Parallel(t, testRecoverAsksAgainAndRefusesTheRemoved)
}

func testRecoverAsksAgainAndRefusesTheRemoved(t testing.TB) {
	g := trio(t)
	for _, n := range g {
		n.cfg.Listen = n.address()
	}
	for _, n := range g {
		n.stop()
	}
	r, err := offline.OpenRecovery(t.Context(), g[0].cfg)
	if err != nil {
		t.Fatal(err)
	}
	g[1].serve()
	g[2].serve()
	waitVoters(t, g[1:], 2) // they answer on their ports, too
	r.Now = func() time.Time { return time.Now().Add(time.Hour) }
	var alive *offline.AliveError
	if _, err := r.Do(); !errors.As(err, &alive) {
		t.Errorf("recovered beside a majority that came back meanwhile: %v", err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	g[0].serve()
	waitVoters(t, g[:], 3)
	// This node is no member in its own log, as after a removal.
	leaver := g[2].cfg
	g[2].stop()
	removed, err := datadir.Dir(leaver.DataDir).ReadNode()
	if err != nil {
		t.Fatal(err)
	}
	removed.Node = "n-0000000000000000"
	if err := datadir.Dir(leaver.DataDir).WriteNode(removed); err != nil {
		t.Fatal(err)
	}
	if _, err := offline.OpenRecovery(t.Context(), leaver); !errors.Is(err, cluster.ErrNotMember) {
		t.Errorf("a node that is no member may recover: %v", err)
	}
}
