package datadir

import (
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// DivergedRaft keeps the last log that was not the cluster's.
func (d Dir) DivergedRaft() string { return d.Path("raft.diverged") }

// rebuiltRaft is the successor of that log until it is moved into place.
func (d Dir) rebuiltRaft() string { return d.Path("raft.rebuilt") }

// replaceAbandonedLog gives a node that has diverged an empty log. The blobs and the records stay.
// The mark in the old log goes last, so the next start repeats the steps after a crash.
func (d Dir) replaceAbandonedLog(f *NodeFile, logger *slog.Logger) error {
	if !raftstore.Exists(d.Raft()) && raftstore.Exists(d.rebuiltRaft()) {
		return atomicfile.Rename(d.rebuiltRaft(), d.Raft()) // a crash came between the two renames below
	}
	why, err := raftstore.Abandoned(d.Raft())
	if why == "" || err != nil {
		return err
	}
	logger.Warn("rebuilding this node's state from the cluster; files that only this node has are committed again, "+
		"or become saved copies (`gatesync conflicts`)",
		"why", why, "old_log", d.DivergedRaft())
	if err := d.keepLostChanges(f); err != nil {
		return err
	}
	if err := errors.Join(d.noteRebuild(f, why), d.forgetCommitted()); err != nil {
		return err
	}
	if err := os.RemoveAll(d.DivergedRaft()); err != nil {
		return err
	}
	if err := raftstore.WriteSuccessor(d.Raft(), d.rebuiltRaft()); err != nil {
		return err
	}
	if err := atomicfile.Rename(d.Raft(), d.DivergedRaft()); err != nil {
		return err
	}
	return atomicfile.Rename(d.rebuiltRaft(), d.Raft())
}

// noteRebuild saves in node.json that the node has abandoned its log.
func (d Dir) noteRebuild(f *NodeFile, why string) error {
	_, last, err := raftstore.Extent(d.Raft())
	if err != nil {
		return err
	}
	f.Rebuilding, f.AbandonedLast = why, max(f.AbandonedLast, last)
	f.Adopt, f.KeepTrees = false, false
	return d.WriteNode(*f)
}

// keepLostChanges saves the state of the log that the node gives up. If that cannot be read, nothing tells the
// acknowledged files from others, so the trees save all that the cluster lacks. The caller saves f.
func (d Dir) keepLostChanges(f *NodeFile) error {
	err := d.keepLostLog(d.Raft(), f.Cluster, withChanges)
	if errors.Is(err, ErrUnreadableLog) {
		return d.forgetAgreement(f)
	}
	return err
}

// adoptLostLog moves a log that 1.7.0 has left to be committed again to the lost logs. The caller saves f.
func (d Dir) adoptLostLog(f *NodeFile) error {
	if !f.HasLostLog {
		return nil
	}

	f.HasLostLog = false
	if f.YieldTo != 0 { // it has not been given up yet
		f.KeepTrees = true
		return nil
	}
	if err := d.keepLostLog(d.DivergedRaft(), f.Cluster, withChanges); !errors.Is(err, ErrUnreadableLog) {
		return err
	}
	return nil // that version has voided the records
}

// forgetAgreement voids the records of all trees. The caller saves f.
func (d Dir) forgetAgreement(f *NodeFile) error {
	for i := range f.Trees {
		if err := d.forgetTree(&f.Trees[i]); err != nil {
			return err
		}
	}
	return nil
}

// forgetTree makes a tree compare all files with the cluster's, and save those that only it has.
func (d Dir) forgetTree(t *TreeFile) error {
	if t.New && !t.Returned {
		return nil // it has not agreed with any log yet
	}

	t.New, t.Made, t.Returned, t.KeepFrom = true, false, true, 0
	if err := worktree.ForgetAgreement(d.Records(t.Name)); err != nil {
		return fmt.Errorf("tree %s: %w", t.Name, err)
	}
	return nil
}

// forgetCommitted removes from seen.json how far the abandoned log was committed.
func (d Dir) forgetCommitted() error {
	seen, err := ReadSeen(d.SeenPath())
	if err != nil {
		return nil // the node works without the file, and writes it again
	}
	seen.Applied, seen.Revision = 0, 0
	return WriteJSON(d.SeenPath(), seen)
}
