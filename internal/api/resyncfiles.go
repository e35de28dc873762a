package api

import (
	"context"
	"fmt"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
)

// fileTally counts what happens to the files of this node from the beginning of a resync.
type fileTally struct {
	log    localLog
	self   cluster.NodeID
	begun  int64 // Unix nanoseconds
	trees  *trees.Set
	before map[string]loop.FileCounts // by tree; one that was added since has none
	after  manifest.Revision          // earlier revisions are not of this resync

	reported manifest.Revision // see sendTally
}

// startedSince reports whether the node has started after a command began, if that time is known.
func (s *localService) startedSince(begun int64) bool {
	return begun != 0 && begun <= s.cfg.Started.UnixNano()
}

// beginTally includes all trees, because a node that was started for the command works on all of them.
func (s *localService) beginTally(ctx context.Context, begun int64) *fileTally {
	t := &fileTally{log: s.cfg.Log, self: s.cfg.Self, begun: begun, trees: s.cfg.Trees, before: map[string]loop.FileCounts{}}
	if s.startedSince(begun) {
		t.after = s.cfg.StartRevision
		return t
	}

	t.begun = 0
	t.after = s.cfg.Log.Revision()
	for _, tree := range t.trees.All() {
		t.before[tree.Config.Name], _ = tree.Placed(ctx) // the resync reports a tree that does not answer
	}
	return t
}

// addTo fills in the counts, and the commands that undo what was sent.
func (t *fileTally) addTo(ctx context.Context, files *pb.ResyncedFiles) {
	var sent loop.FileCounts
	for _, tree := range t.trees.All() {
		if placed, err := tree.Placed(ctx); err == nil {
			before := t.before[tree.Config.Name]
			files.Received += placed.Written - min(before.Written, placed.Written) // a tree that was removed and added counts from 0
			files.DeletedHere += placed.Deleted - min(before.Deleted, placed.Deleted)
		}

		commits, _ := t.log.Since(tree.Config.Name, max(t.after+1, t.log.Oldest())-1)
		var revisions []manifest.Revision
		for _, commit := range lists.Filter(commits, t.hasSent) {
			revisions = append(revisions, commit.Revision)
			for _, c := range commit.Changes {
				sent.Add(c.Old.Entry, c.New)
			}
		}
		files.Undo = append(files.Undo, revertCommands(revisions)...)
	}
	files.Sent = sent.Written
	files.DeletedElsewhere = sent.Deleted
}

// sendTally tells the command what was sent so far, because it may be interrupted.
func (r Resync) sendTally(ctx context.Context) error {
	revision := r.Log.Revision()
	if r.tally == nil || r.tally.reported == revision {
		return nil
	}
	r.tally.reported = revision

	files := &pb.ResyncedFiles{}
	r.tally.addTo(ctx, files)
	if len(files.Undo) == 0 {
		return nil
	}
	return r.Send(&pb.ResyncEvent{Of: &pb.ResyncEvent_Summary{Summary: &pb.Summary{Files: files}}})
}

func (t *fileTally) hasSent(c manifest.Commit) bool {
	return c.ID.Node == string(t.self) && c.Origin.Kind != manifest.FromAPI && c.TakesBack == 0 && c.Time >= t.begun
}

// revertCommands returns the commands that undo ascending revisions, the newest first, and none between them.
func revertCommands(revisions []manifest.Revision) (commands []string) {
	for last := len(revisions) - 1; last >= 0; {
		first := last
		for first > 0 && revisions[first-1]+1 == revisions[first] {
			first--
		}

		command := fmt.Sprintf("gatesync revert %d", revisions[first])
		if first < last {
			command += fmt.Sprintf("..%d", revisions[last])
		}
		commands = append(commands, command)
		last = first - 1
	}
	return commands
}
