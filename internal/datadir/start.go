package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/syncer/worktree"
	"github.com/gatesync/gatesync/transport"
)

// Begin is the first step of every start, under the lock. It completes interrupted work,
// refuses a directory that lacks a part, and counts the start.
func (d Dir) Begin(logger *slog.Logger) (f NodeFile, is transport.Instance, err error) {
	if f, err = d.ReadNode(); err != nil {
		return f, is, err
	}
	if err := d.adoptLostLog(&f); err != nil {
		return f, is, err
	}
	if f.YieldTo != 0 {
		if err := d.setAside(&f, logger); err != nil {
			return f, is, fmt.Errorf("give up the log of incarnation %s: %w", f.CurrentIncarnation(), err)
		}
	}
	if err := d.replaceAbandonedLog(&f, logger); err != nil {
		return f, is, fmt.Errorf("replace a log that is not the cluster's: %w", err)
	}
	begun, err := raftstore.Begun(d.Raft())
	if err != nil {
		return f, is, err
	}
	if begun > f.CurrentIncarnation() { // recover was interrupted after the step that counts
		if err := MoveAside(d.NewRaft(), d.OldRaft(begun)); err != nil {
			return f, is, err
		}
		f.ContinueInto(begun)
	}
	if err := d.LostLog(f); err != nil {
		return f, is, err
	}
	var j Joining
	if ReadJSON(d.JoiningPath(), &j) == nil && j.Node == f.Node { // the power failed before it was gone
		if err := d.RemoveJoining(); err != nil {
			return f, is, err
		}
	}
	if err := d.noteOutside(&f); err != nil {
		return f, is, err
	}
	f.Starts++
	is = transport.Instance{Incarnation: f.CurrentIncarnation(), Start: f.Starts, Nonce: transport.NewNonce()}
	if is.Term, is.Last, err = raftstore.Extent(d.Raft()); err != nil {
		return f, is, err
	}
	is.Last = max(is.Last, f.AbandonedLast)
	return f, is, d.WriteNode(f)
}

// LostLog returns a *PartError if the node had a log and has none now.
func (d Dir) LostLog(f NodeFile) error {
	if f.HasLog && !raftstore.Exists(d.Raft()) {
		return &PartError{DataDir: string(d), Part: "raft"}
	}
	return nil
}

// LostIdentity returns a *PartError if a file of the cluster's certificates does not exist.
func (d Dir) LostIdentity(files transport.Files) error {
	for _, file := range []string{files.CA, files.Cert, files.Key} {
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w (%w)", &PartError{DataDir: string(d), Part: "tls"}, err)
		}
	}
	return nil
}

// setAside prepares a node to rejoin in another incarnation. It renames the log and keeps the blobs. It may be repeated after a crash.
func (d Dir) setAside(f *NodeFile, logger *slog.Logger) error {
	to, keepsTrees := f.YieldTo, f.KeepTrees
	if to < f.CurrentIncarnation() {
		f.Overruled = f.Incarnation
	}

	giveUp := d.giveUpForRecovery
	if keepsTrees {
		giveUp = d.keepLostChanges
	}
	if err := giveUp(f); err != nil {
		return err
	}
	if err := errors.Join(d.forgetCommitted(), d.WriteNode(*f)); err != nil {
		return err
	}
	if err := MoveAside(d.Raft(), d.OldRaft(to)); err != nil {
		return err
	}

	if keepsTrees {
		logger.Warn("this node follows another node's log; changes that only its own had are committed again, "+
			"or become saved copies (`gatesync conflicts`)", "incarnation", to.String(), "old_log", d.OldRaft(to))
		f.ContinueInto(to)
	} else {
		logger.Warn("the cluster was recovered without this node: it archives its old log and rejoins as a non-voter; "+
			"files that only this node has become saved copies (`gatesync conflicts`)", "incarnation", to.String(), "old_log", d.OldRaft(to))
		f.Incarnation, f.Joiner, f.Adopt, f.FollowerAt = to, true, false, 0
	}
	f.HasLog, f.YieldTo, f.KeepTrees = false, 0, false
	return d.WriteNode(*f)
}

// giveUpForRecovery keeps only the decisions of the log, because an operator has chosen the files.
// The cluster has to agree on the trees again. The caller saves f.
func (d Dir) giveUpForRecovery(f *NodeFile) error {
	if err := d.keepLostLog(d.Raft(), f.Cluster, onlyDecisions); err != nil && !errors.Is(err, ErrUnreadableLog) {
		return err
	}

	for i := range f.Trees {
		t := &f.Trees[i]
		t.New, t.Made, t.Returned, t.KeepFrom = true, false, true, 0
		if f.YieldTo >= f.CurrentIncarnation() {
			continue // a tree drops the records of a lower generation by itself
		}
		if err := worktree.ForgetAgreement(d.Records(t.Name)); err != nil {
			return err
		}
	}
	return nil
}

// MoveAside renames a directory, under the first free name.
func MoveAside(from, to string) error {
	name := to
	for i := 2; ; i++ {
		err := (vfs.Renamer{}).RenameNew(from, name)
		switch {
		case err == nil || errors.Is(err, fs.ErrNotExist): // done before an interruption
			return nil
		case !errors.Is(err, fs.ErrExist):
			return err
		}
		name = fmt.Sprintf("%s-%d", to, i)
	}
}

// PartError says that a necessary part of a data directory is missing. The node must not
// make a new one.
type PartError struct {
	DataDir string
	Part    string
}

func (e *PartError) Error() string {
	why := map[string]string{
		"raft":      "this node's log is gone. It may have lost votes and acknowledged entries, so it cannot rejoin with the same identity",
		"node.json": "the file with this node's identity is gone, while its log or records are still there",
		"tls":       "this node's key or certificate is gone, so no member would accept it",
	}[e.Part]
	return fmt.Sprintf("%s lacks %s: %s. Put it back as it last was, if you can; else "+cluster.ReplaceSelf+". If this was the only member left: `gatesync restore-cluster` from a backup",
		e.DataDir, e.Part, why)
}

func (d Dir) NewRaft() string { return d.Path("raft.new") }

func (d Dir) OldRaft(next cluster.Incarnation) string {
	return d.Path("raft.before-incarnation-" + next.String())
}
