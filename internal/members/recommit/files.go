package recommit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

const message = "committed again, because machines were restored to an earlier state"

var errOvertaken = errors.New("another change was committed meanwhile")

// returnTree commits the lost revisions of a tree, saves the others, and lets its records follow the cluster's log. It may be repeated.
func (n *Node) returnTree(ctx context.Context, old *machine.Machine, tree machine.TreeInfo) error {
	if err := n.barrier(ctx); err != nil {
		return err
	}

	isSameTree := slices.ContainsFunc(n.Log.Trees(), func(t machine.TreeInfo) bool { return t.ID == tree.ID })
	switch {
	case n.Log.Ended(tree.Name, tree.ID):
		return nil // the tree finds that by itself, and leaves its directory alone
	case n.compare(old.Decisions()).IsChosen(), !isSameTree && n.HasTree(tree.Name):
		return n.Record.ForgetTree(tree.Name, tree.Generation) // the tree saves the files that only its disk has
	case !isSameTree:
		return n.export(tree.Name, n.allFiles(old, tree.Name))
	}

	lost := Lost{Tree: tree.Name, Old: old, Has: n.Blobs.Has, Claims: n.Claims(tree.Name)}
	n.fetch(ctx, lost)
	lost.Claims = n.Claims(tree.Name) // the first one has not read what was fetched

	err := n.retry(ctx, func() error { return n.commit(ctx, lost) })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		n.Logger.Error("cannot commit the changes again that only this node's old log has", "tree", tree.Name, "err", err)
	}

	lost.IsFinal = true
	plan, now := n.plan(lost)
	if err := n.keep(plan, now); err != nil {
		return fmt.Errorf("tree %s: %w", tree.Name, err)
	}
	return n.Record.KeepRecords(tree.Name, tree.Generation)
}

// keep saves the copies of a plan, and lets the records of its tree follow the cluster's log.
func (n *Node) keep(plan Plan, now manifest.View) error {
	if err := n.Blobs.Flush(); err != nil {
		return err
	}

	var copies []loop.Keep
	if n.HasTree(now.Tree) {
		copies = lists.Map(plan.Copies, func(c Copy) loop.Keep {
			winner, _ := now.Manifest.Get(c.Path)
			return loop.Keep{Path: c.Path, Aside: loop.Aside{Lost: c.Entry, Winner: winner.Revision, Why: c.reason()}}
		})
	}

	err := worktree.Rebase(n.Dir.Records(now.Tree), loop.Rebase{Shared: plan.Shared, To: now}, copies, time.Now())
	switch {
	case err != nil && !errors.Is(err, worktree.ErrNoRecords):
		return err
	case err != nil || len(copies) == 0:
		return n.export(now.Tree, plan.Copies)
	}

	n.Logger.Warn("changes that only this node's old log had are saved copies now: see `gatesync conflicts`",
		"tree", now.Tree, "copies", len(copies))
	return nil
}

// plan compares the old log with one state of the cluster's, and returns the tree of that state.
func (n *Node) plan(lost Lost) (Plan, manifest.View) {
	present := n.Log.Freeze().Machine()
	lost.Present, lost.Times = present, present.Decisions().Times

	plan, _ := lost.Plan()
	now, _ := present.View(lost.Tree)
	return plan, now
}

// fetch asks the members for the lost content that has not arrived here. Another intact one may have it.
func (n *Node) fetch(ctx context.Context, lost Lost) {
	lost.Has = func(manifest.Digest) bool { return true }
	plan, _ := n.plan(lost)

	entries := slices.Concat(
		lists.Map(plan.Changes, func(c manifest.Change) manifest.Entry { return c.New }),
		lists.Map(plan.Copies, func(c Copy) manifest.Entry { return c.Entry }),
	)
	missing := lists.Filter(blobsOf(entries), func(ref manifest.BlobRef) bool { return !n.Blobs.Has(ref.Digest) })
	if len(missing) == 0 {
		return
	}
	if err := n.Content.Fetch(ctx, missing, nil, nil); err != nil {
		n.Logger.Warn("no member that answers has all content of this node's old log", "tree", lost.Tree, "err", err)
	}
}

// commit commits the revisions that return, and waits until this node has the result.
func (n *Node) commit(ctx context.Context, lost Lost) error {
	if err := n.barrier(ctx); err != nil {
		return err
	}

	plan, now := n.plan(lost)
	if len(plan.Changes) > 0 {
		if err := n.propose(ctx, now, plan.Changes); err != nil {
			return err
		}
	}

	if n.Log.Format() < machine.DecisionsFormat {
		return n.barrier(ctx)
	}
	for runs := range slices.Chunk(plan.Returned, maxRemembered) {
		if err := machine.Commit(ctx, n.Log, commitTimeout, remember(&pb.Remember{Times: runs})); err != nil {
			return err
		}
	}
	return n.barrier(ctx)
}

// propose stores the content of some changes on a majority, and commits all of them or none.
func (n *Node) propose(ctx context.Context, now manifest.View, changes []manifest.Change) (err error) {
	set := Changeset(now.Tree, changes, time.Now())
	if content := blobsOf(lists.Map(changes, func(c manifest.Change) manifest.Entry { return c.New })); len(content) > 0 {
		if set.Receipts, err = n.Content.Spread(ctx, content, now.Replaced(changes)); err != nil {
			return err
		}
	}

	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	res, err := n.Log.Propose(ctx, set)
	if err != nil {
		return err
	}
	if len(res.Refused) > 0 {
		return errOvertaken
	}

	n.Logger.Warn("committed the changes again that only this node's old log had",
		"tree", now.Tree, "revision", res.Revision, "paths", len(changes))
	return nil
}

// Changeset returns the changeset for Plan.Changes, without its receipts.
func Changeset(tree string, changes []manifest.Change, now time.Time) manifest.Changeset {
	return manifest.Changeset{
		Tree: tree, Mode: manifest.Atomic, Replaces: true, Origin: Origin(), Time: now.UnixNano(), Message: message, Changes: changes,
	}
}

// blobsOf lists the content of some entries, each once.
func blobsOf(entries []manifest.Entry) (blobs []manifest.BlobRef) {
	seen := map[manifest.Digest]bool{}
	for _, e := range entries {
		if e.HasContent() && !seen[e.Digest] {
			seen[e.Digest] = true
			blobs = append(blobs, e.Blob())
		}
	}
	return blobs
}
