package action

import (
	"context"
	"fmt"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
)

// maxCompared is for how many files a preview shows the differences.
const maxCompared = 20

// revert plans to undo a revision. It never overwrites later changes.
func (p Planner) revert(ctx context.Context, r Request) (Plan, error) {
	span, err := history.ParseSpan(r.Query.Get("revision"))
	if err != nil {
		return Plan{}, fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	daemon, _, err := p.connect("")
	if err != nil {
		return Plan{}, err
	}
	revert := &client.Revert{Span: span, Tree: r.Query.Get("tree")}
	plan := Plan{Title: "Revert " + revert.Revisions(), Back: fmt.Sprintf("/revision?n=%d", span.Last)}
	edit, err := daemon.Revert(ctx, revert, clusterTimeout)
	if err != nil {
		return plan, err
	}
	dry, err := daemon.Commit(ctx, edit, client.CommitOptions{DryRun: true, Timeout: clusterTimeout})
	if err != nil {
		return plan, err
	}
	if len(dry.Changes) == 0 {
		plan.Effects = []string{"Nothing is left to undo."}
		return plan, nil
	}
	previewed := changesFingerprint(edit.Tree, dry.Changes)
	plan.Button, plan.Danger, plan.Fingerprint, plan.Total = "Revert", true, previewed, len(dry.Changes)
	plan.Effects = []string{fmt.Sprintf("This changes %s of tree %s on all nodes. It is a new revision, which you can revert in turn.",
		text.Plural(len(dry.Changes), "path"), text.Name(edit.Tree))}
	edit.Accept = func(changes []manifest.Committed) error {
		if changesFingerprint(edit.Tree, changes) != previewed {
			return ErrOutdated
		}
		return nil
	}
	plan.run = func(ctx context.Context) (Result, error) {
		res, err := daemon.Commit(ctx, edit, client.CommitOptions{Author: r.User, Timeout: clusterTimeout})
		if res.Revision == 0 {
			return Result{Text: "Another writer has just made the same changes."}, err
		}
		said := fmt.Sprintf("Revision %d is committed, and undoes %s.", res.Revision, revert.Revisions())
		return Result{Text: said, Revision: uint64(res.Revision)}, err
	}
	plan.Changes, err = listChanges(ctx, daemon, dry.Changes)
	return plan, err
}

// changesFingerprint covers each path, the version that is replaced, and the new entry.
func changesFingerprint(tree string, changes []manifest.Committed) string {
	facts := []string{tree}
	for _, ch := range changes {
		facts = append(facts, string(ch.Path), fmt.Sprint(ch.Old.Revision, ch.New))
	}
	return fingerprint(facts...)
}

// listChanges describes the first changes, with the differences of the first small files.
func listChanges(ctx context.Context, daemon client.Client, changes []manifest.Committed) (list []Change, err error) {
	compared := 0
	for _, ch := range changes[:min(len(changes), maxListed)] {
		change := Change{What: text.Change(ch, "add", "change", "delete"), Path: string(ch.Path)}
		if compared < maxCompared && max(ch.New.Size, ch.Old.Entry.Size) <= maxComparedSize {
			change.Diff = compare(ctx, ch.Path, committedVersion(daemon, ch.Old.Entry), committedVersion(daemon, ch.New))
			compared++
			if change.Diff == nil {
				change.Note = "not compared"
			}
		}
		list = append(list, change)
	}
	return list, ctx.Err()
}
