package client

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/rollout/control"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file says what the abort of a rollout does to the files, for the command and for the page.

// maxNamedEdits is how many files a sentence about an abort names.
const maxNamedEdits = 5

// Abort is the effect of an abort on the files and links of a tree.
type Abort struct {
	// Undone leads from the files of the rollout to those after the abort.
	Undone []manifest.Committed
	// Staying leads there from the files before the rollout. The nodes that have waited get these changes.
	Staying []manifest.Committed
	// Waiting has the edits that are not committed, because the rollout has not reached their nodes. They follow the abort.
	Waiting []WaitingEdits
}

// WaitingEdits are the hand edits of one node.
type WaitingEdits struct {
	Node  string `json:"node"`
	Files string `json:"files"` // the first of them, for people
}

// waitingEdits returns those of a tree. What another node has said may be ten seconds old.
func waitingEdits(s status.Status, tree string) (all []WaitingEdits) {
	own, _ := lists.Find(s.Trees, func(t status.TreeStatus) bool { return t.Name == tree })
	for _, w := range own.Waits {
		if w.Edits != "" {
			all = append(all, WaitingEdits{Node: s.Node.Name, Files: w.Edits})
		}
	}

	for _, m := range s.Members {
		for _, f := range m.Findings {
			if m.ID != s.Node.ID && f.Code == diagnosis.EditAwaitsRollout && f.Tree == tree {
				all = append(all, WaitingEdits{Node: m.Name, Files: text.Lines(f.Detail)})
			}
		}
	}
	return all
}

func abortBetween(base, aborted, after *manifest.Manifest) Abort {
	isOfFile := func(ch manifest.Committed) bool {
		return (ch.New.IsLeaf() || ch.Old.Entry.IsLeaf()) && !ch.Old.Entry.Satisfies(ch.New)
	}
	return Abort{
		Undone:  lists.Filter(history.Changes(aborted, after), isOfFile),
		Staying: lists.Filter(history.Changes(base, after), isOfFile),
	}
}

// Remarks name the edits that the abort does not take back, and say where they go. They have no full stop.
func (a Abort) Remarks() (remarks []string) {
	if len(a.Staying) > 0 {
		remarks = append(remarks, a.stayingText())
	}
	for _, w := range a.Waiting {
		remarks = append(remarks, fmt.Sprintf("The edits that wait on %s stay, and go to all gateways: %s", text.Name(w.Node), w.Files))
	}
	return remarks
}

func (a Abort) stayingText() string {
	n := len(a.Staying)
	names := lists.Map(a.Staying, func(ch manifest.Committed) string { return text.Path(string(ch.Path)) })
	return fmt.Sprintf("%s made beside the release %s, and %s to all gateways: %s",
		text.Plural(n, "edit"), text.Verb(n, "stays", "stay"), text.Verb(n, "goes", "go"), text.Some(names, maxNamedEdits))
}

// PlanAbort returns what the abort of a rollout would do now.
func (c Client) PlanAbort(ctx context.Context, s status.Status, r status.RolloutStatus) (Abort, error) {
	rollout := r.Rollout()
	now, commits, err := c.viewSince(ctx, r.Tree, rollout.Base, max(rollout.Newest, rollout.Queued))
	if err != nil {
		return Abort{}, err
	}

	now.Rollout = &rollout
	abort := abortBetween(now.Before(rollout.Base, commits).Manifest, now.Manifest, control.AfterAbort(now, commits))
	abort.Waiting = waitingEdits(s, r.Tree)
	return abort, nil
}

// ReadAbort returns what a revision has done that has taken a rollout back. s is the status from before that.
func (c Client) ReadAbort(ctx context.Context, s status.Status, r status.RolloutStatus, back manifest.Revision) (Abort, error) {
	last := back
	later := &pb.LogRequest{Tree: r.Tree, Limit: maxRollbackSearch}
	err := c.Commits(ctx, later, func(commit manifest.Commit) error {
		if commit.Retry.Of == back { // the log has committed the edits that waited behind the rollout again
			last = max(last, commit.Revision)
		}
		return nil
	})
	if err != nil {
		return Abort{}, err
	}

	base := r.Rollout().Base
	after, commits, err := c.viewSince(ctx, r.Tree, base, last)
	if err != nil {
		return Abort{}, err
	}
	takeBack := lists.Filter(commits, func(commit manifest.Commit) bool { return commit.Revision >= back })
	abort := abortBetween(after.Before(base, commits).Manifest, after.Before(back-1, takeBack).Manifest, after.Manifest)
	abort.Waiting = waitingEdits(s, r.Tree)
	return abort, nil
}

// viewSince returns a tree as of its revision last, and its commits from after base up to that one, the oldest first.
func (c Client) viewSince(ctx context.Context, tree string, base, last manifest.Revision) (manifest.View, []manifest.Commit, error) {
	req := &pb.LogRequest{Tree: tree, From: uint64(last), Limit: uint32(min(last-base, math.MaxInt32)), Paths: true}
	commits, err := c.listCommits(ctx, req)
	if err != nil {
		return manifest.View{}, nil, err
	}
	commits = lists.Filter(commits, func(commit manifest.Commit) bool { return commit.Revision > base })
	slices.Reverse(commits)

	files, err := c.View(ctx, tree, last, nil)
	return manifest.View{Tree: tree, Revision: last, Manifest: files}, commits, err
}
