package raftstore

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// A replay returns the machine that the running store had, with its voters, whether it begins at a
// snapshot or not.
func TestReplayIsWhatTheStoreHad(t *testing.T) {
	t.Parallel()
	for _, snapshot := range []bool{false, true} {
		c := newTestCluster(t)
		stores := c.found(3)
		s := stores[1]
		for _, d := range []string{"a", "b", "c"} {
			c.mkdir(s, d)
		}
		c.agree(stores...)
		if snapshot {
			c.must(s.raft.Snapshot().Error())
		}
		c.mkdir(s, "after")
		c.agree(stores...)
		var want bytes.Buffer
		_, err := s.Freeze().WriteTo(&want)
		c.must(err)
		applied := s.fsm.applied.Load()
		c.close(s)

		behind := 0
		r, err := Replay(s.cfg.Dir, applied, applied-2, func(Tailing) { behind++ })
		c.must(err)
		if got := stateOf(t, r.Machine); !bytes.Equal(got, want.Bytes()) {
			t.Errorf("snapshot %v: the replayed state differs from the store's", snapshot)
		}
		if r.Snapshot > 0 != snapshot || r.Last != applied || behind != 2 || len(r.Servers) != 3 {
			t.Errorf("snapshot %v: %+v, %d entries behind the mark", snapshot, r, behind)
		}
	}
}

// One of three nodes takes its log into the next incarnation. It is the only voter, commits at
// once, and still has everything that was committed.
func TestPromise_NoLoss_ANewLifeHasTheOldOnesState(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(3)
	c.do(stores[0], &pb.Command{Format: machine.Format, TimeNs: 1, Do: &pb.Command_PutToken{PutToken: &pb.PutToken{
		Id: "t", SecretDigest: make([]byte, manifest.DigestSize), Uses: 1, ExpiresNs: 1 << 62,
	}}})
	c.mkdir(stores[1], "kept")
	c.agree(stores...)
	for _, s := range stores {
		c.close(s)
	}
	s := stores[2]
	r, err := Replay(s.cfg.Dir, 0, 0, nil)
	c.must(err)
	dir := filepath.Join(t.TempDir(), "raft")
	if err := r.Rebegin(dir, s.cfg.ID); err == nil {
		t.Fatal("a log was begun anew in the old life")
	}
	c.must(r.Machine.Begin(&pb.BeginIncarnation{Incarnation: 2}, string(s.cfg.ID), 1))
	if err := r.Machine.Begin(&pb.BeginIncarnation{Incarnation: 2}, string(s.cfg.ID), 1); err == nil {
		t.Error("the same life began twice")
	}
	c.must(r.Rebegin(dir, s.cfg.ID))
	c.must(os.RemoveAll(s.cfg.Dir))
	c.must(os.Rename(dir, s.cfg.Dir))

	again := c.open(s.cfg.ID)
	if again.Incarnation() != 2 || !hasPath(again, "kept") {
		t.Fatalf("incarnation %d, revision %d at the start", again.Incarnation(), again.Revision())
	}
	c.mkdir(again, "new")
	if m := again.Members(); len(m) != 3 {
		t.Errorf("members %+v: the others are to come back under their ids", m)
	}
	if servers, err := again.Servers(); err != nil || len(servers) != 1 || servers[0].Role != cluster.Voter {
		t.Errorf("servers %+v, %v", servers, err)
	}
	if g := again.Trees()[0].Generation; g != r.Machine.Trees()[0].Generation || g < 1 {
		t.Errorf("generation %d", g)
	}
	if v := again.machine.Voters(); len(v) != 1 {
		t.Errorf("voters %v", v)
	}
	out, err := again.Do(c.ctx(), &pb.Command{TimeNs: 2, Do: &pb.Command_UseToken{UseToken: &pb.UseToken{
		Id: "t", SecretDigest: make([]byte, manifest.DigestSize), Member: &pb.Member{Id: "n-4", Name: "n-4"},
	}}})
	c.must(err)
	if machine.Code(out.GetCode()) != machine.CodeTokenUnknown {
		t.Errorf("a token of the old life: %v", out)
	}
}
