package worktree

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file writes saved content into the tree as an edit.

// maxRestoreGroup is how many copies share their flushes.
const maxRestoreGroup = 500

// RestoreConflicts puts the content of some copies back into the tree, in this order, as edits like any other. Each edit is
// proposed, and it is replicated unless another node has changed the path first. A file that is at such a path now is
// saved as a copy, unless a revision has it. restored gets the paths of each group that was written.
func (t *Tree) RestoreConflicts(ctx context.Context, ids []string, restored func([]manifest.Path)) error {
	for len(ids) > 0 {
		group, err := t.nextGroup(ids)
		if err != nil {
			return err
		}

		paths, err := t.restoreGroup(ctx, group)
		restored(paths)
		if err != nil {
			return err
		}
		ids = ids[len(paths):]
	}
	return nil
}

// nextGroup returns the first copies, up to one whose path repeats.
func (t *Tree) nextGroup(ids []string) (group []Conflict, _ error) {
	taken := map[manifest.Path]bool{}
	for _, id := range ids[:min(len(ids), maxRestoreGroup)] {
		c, err := t.Conflict(id)
		if err != nil {
			return nil, err
		}
		if taken[c.Path] {
			break
		}
		taken[c.Path] = true
		group = append(group, c)
	}
	return group, nil
}

// restoreGroup restores copies of different paths, and drops those that were written. It ends before a later
// path that cannot be looked at, which then fails the next group.
func (t *Tree) restoreGroup(ctx context.Context, group []Conflict) (paths []manifest.Path, failed error) {
	if t.cfg.Edits != manifest.EditsOffered {
		return nil, fmt.Errorf("%q: this node's tree takes no edits (write: never), and a saved copy would come back as an edit: "+
			"`gatesync conflicts show %s` prints it, write it on a node that takes edits", group[0].Path, group[0].ID)
	}
	g, done, err := t.root.BorrowVerified()
	if err != nil {
		return nil, err
	}
	defer done()

	var jobs []*stepJob
	for _, c := range group {
		obs, err := t.settledLook(ctx, g.FS, c.Path)
		if err != nil && len(jobs) == 0 {
			return nil, err
		}
		if err != nil {
			break
		}
		jobs = append(jobs, editJob(obs, c.Lost, loop.OpFor(manifest.Entry{}, c.Lost)))
	}
	if err := t.editAll(ctx, g.FS, jobs); err != nil {
		return nil, err
	}

	var written Job
	for i, j := range jobs {
		if err := j.editError(); err != nil {
			failed = cmp.Or(failed, fmt.Errorf("%q was not put back: %w; try again", group[i].Path, err))
			continue
		}
		paths = append(paths, group[i].Path)
		written.droppedConflicts = append(written.droppedConflicts, group[i].ID)
	}
	return paths, errors.Join(failed, t.records.db.Update(written.write))
}

// edit is editAll for one path.
func (t *Tree) edit(ctx context.Context, root vfs.FS, obs loop.Observation, to manifest.Entry, op loop.Op) error {
	j := editJob(obs, to, op)
	if err := t.editAll(ctx, root, []*stepJob{j}); err != nil {
		return err
	}
	return j.editError()
}

func editJob(obs loop.Observation, to manifest.Entry, op loop.Op) *stepJob {
	j := &stepJob{step: NewStep(obs, manifest.Node{Entry: to}, "")}
	j.step.Op, j.step.Ordered = op, true
	return j
}

func (j *stepJob) editError() error {
	if j.outcome == loop.StepDone {
		return nil
	}
	return cmp.Or(j.err, errOvertaken)
}

// editAll replaces what some looks have seen, and leaves the ancestors as they are. So the changes count as edits.
// Each job has its own outcome.
func (t *Tree) editAll(ctx context.Context, root vfs.FS, jobs []*stepJob) error {
	a := &applier{t: t, ctx: ctx, fs: root, jobs: jobs}
	a.stage()

	changedDirs := map[manifest.Path]bool{}
	for _, j := range jobs {
		if j.outcome == 0 {
			a.step(j)
		}
		if j.treeChanged {
			changedDirs[j.step.Path.Dir()] = true
		}
	}
	a.removeOutdated()

	for dir := range changedDirs {
		if err := root.SyncDir(dir); err != nil {
			return fmt.Errorf("flush: %w", err)
		}
	}

	var ended Job
	for _, j := range jobs {
		a.cleanUp(j)
		if j.planDone {
			ended.donePlans = append(ended.donePlans, j.name)
		}
		if j.outcome != loop.StepDone && j.conflict != "" && !j.leftTree {
			ended.droppedConflicts = append(ended.droppedConflicts, j.conflict)
		}
	}
	if len(ended.donePlans)+len(ended.droppedConflicts) > 0 {
		t.persister.add(ended)
	}
	return nil
}
