package raftstore

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// An error says that nothing was committed only if that is certain. Otherwise the caller must look
// for its changeset.
func TestAnErrorTellsWhetherTheOutcomeIsKnown(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stores := c.found(3)
	leader, others := c.leader(stores)
	brief := func() context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		t.Cleanup(cancel)
		return ctx
	}

	// The leader writes the entry into its log, but is cut off from the others. On a busy machine
	// it may have lost the leadership before. Then nothing was committed, and the test tries again.
	nowhere := []string{"nowhere"}
	c.await(others[0], "a leader writes and is alone", func() bool {
		leader, others = c.leader(stores)
		c.net.cut(leader.cfg.ID, true)
		name := fmt.Sprint("alone-", len(nowhere))
		_, err := leader.Propose(brief(), makeDir(name))
		if err == nil {
			t.Error("committed without a majority")
		}
		if !errors.Is(err, cluster.ErrNotCommitted) {
			return true
		}
		nowhere = append(nowhere, name)
		c.net.cut(leader.cfg.ID, false)
		c.await(leader, "catches up", leader.CaughtUp)
		return false
	})
	// By now the node knows that it no longer leads, so this changeset reaches no log.
	c.await(leader, "no leader", func() bool { _, known := leader.Leader(); return !known })
	_, err := leader.Propose(brief(), makeDir("nowhere"))
	if !errors.Is(err, cluster.ErrNotCommitted) || !errors.Is(err, cluster.ErrNoQuorum) {
		t.Errorf("a node without a leader: %v", err)
	}
	c.net.cut(leader.cfg.ID, false)
	c.await(leader, "catches up", leader.CaughtUp)

	// If the machine refuses a changeset as a whole, nothing was committed.
	elsewhere := makeDir("d")
	elsewhere.Tree = "elsewhere"
	var refused *machine.OutcomeError
	if _, err = others[0].Propose(c.ctx(), elsewhere); !errors.Is(err, cluster.ErrNotCommitted) || !errors.As(err, &refused) {
		t.Errorf("a tree that is not there: %v", err)
	}
	c.must(leader.Barrier(c.ctx()))
	for _, name := range append(nowhere, "d") {
		if hasPath(leader, name) {
			t.Errorf("%s was surely not committed, and stands in the tree", name)
		}
	}
}

// If the answering machine has forgotten the changeset or does not understand it, other nodes may
// have committed it.
func TestARefusalAsAWholeIsSureOnlyWhereTheMachineKnows(t *testing.T) {
	t.Parallel()
	for code, sure := range map[machine.Code]bool{
		machine.CodeMalformed: true, machine.CodeUnknownTree: true, machine.CodeReceipts: true, machine.CodeTooLarge: true, machine.CodeParts: true,
		machine.CodeStale: false, machine.CodeNotMember: false, machine.CodeFormat: false,
	} {
		err := refusedWhole(&pb.Outcome{Code: uint32(code), Message: "no"})
		if err == nil || errors.Is(err, cluster.ErrNotCommitted) != sure {
			t.Errorf("%s: %v", code, err)
		}
	}
	if err := refusedWhole(&pb.Outcome{}); err != nil {
		t.Error(err)
	}
}
