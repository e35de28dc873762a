package wait

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/artifact/wire"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file makes a wait cover the hand edits that have no revision yet, because their own gateway judges them first.

// covering returns whether an edit is at or below one of some paths, and was found since some time. No paths stand for all.
func covering(paths []manifest.Path, since time.Time) func(artifact.LocalEdit) bool {
	return func(e artifact.LocalEdit) bool {
		return (len(paths) == 0 || history.Within(e.Path, paths)) && !e.Since.Before(since)
	}
}

// awaitOwnVerdicts waits until the command's edits on this node are committed, or held with the gateway's last word.
// settle alone does not wait for a stopped gateway, or for its next attempt at a held file.
func (w *waiter) awaitOwnVerdicts(ctx context.Context, t *trees.Tree, settle func(context.Context) error) error {
	sent, err := t.Release.AwaitVerdicts(ctx, covering(w.command.Paths, w.answersSince()), settle)
	if err != nil || len(sent) == 0 {
		return err
	}
	return t.Syncer.WaitPaths(ctx, sent, 0, false)
}

// FlushJudged is awaitOwnVerdicts for the wait of another node, which leaves the edits of a stopped gateway alone.
func FlushJudged(ctx context.Context, t *trees.Tree, paths []manifest.Path, discardsHeld bool) error {
	moved, err := t.Release.AwaitDueVerdicts(ctx, covering(paths, time.Time{}), len(paths) > 0 && !discardsHeld)
	if err != nil {
		return err
	}

	if discardsHeld {
		discarded, err := t.Release.DiscardEditsOf(ctx, paths, false)
		if err != nil {
			return err
		}
		moved = append(moved, discarded...)
	}

	if len(moved) == 0 {
		return nil
	}
	return t.Syncer.WaitPaths(ctx, moved, 0, false)
}

// discardEditsOf brings back some committed files on the nodes that have an unsent edit of them.
// A command that publishes those files again has no revision, which would do that. The wait reports a node that fails here.
func (w *waiter) discardEditsOf(ctx context.Context, files []manifest.Path) {
	if len(files) == 0 {
		return
	}
	if t, isOpen := trees.Find(w.cfg.Trees.All(), w.req.GetTree()); isOpen {
		if discarded, err := t.Release.DiscardEditsOf(ctx, files, true); err == nil && len(discarded) > 0 {
			_ = t.Syncer.WaitPaths(ctx, discarded, 0, false) // the wait itself ends with the same error
		}
	}

	isDeclared := lists.Set(files)
	holders := lists.Filter(w.cfg.Log.Members(), func(m cluster.Member) bool {
		unsent := lists.Named(w.TreesOf(m.ID), w.req.GetTree()).GetGateway().GetArtifacts().GetUnsent()
		return m.ID != w.cfg.Self && slices.ContainsFunc(unsent, func(e *pb.UnsentEdit) bool { return isDeclared[manifest.Path(e.GetPath())] })
	})

	req := &pb.FlushRequest{Trees: []string{w.req.GetTree()}, OnlySaves: true, Paths: lists.Bytes(files), DiscardsHeld: true}
	await.All(holders, func(m cluster.Member) error { return w.cfg.AskToFlush(ctx, m, req, savesTimeout) })
}

// othersHaveUnsent reports whether another member has named an edit that has not left it.
func (w *waiter) othersHaveUnsent() bool {
	namesEdit := func(t *pb.TreeState) bool { return len(t.GetGateway().GetArtifacts().GetUnsent()) > 0 }
	return slices.ContainsFunc(w.cfg.Log.Members(), func(m cluster.Member) bool {
		return m.ID != w.cfg.Self && slices.ContainsFunc(w.TreesOf(m.ID), namesEdit)
	})
}

// hasDueEdits reports whether the gateway of a tree is about to judge some of the command's paths.
func (w *waiter) hasDueEdits(t *pb.TreeState) bool {
	return w.concerns(t.GetName()) && slices.ContainsFunc(t.GetGateway().GetArtifacts().GetUnsent(), func(e *pb.UnsentEdit) bool {
		return !e.GetHeld() && !e.GetAwaitsStart() && w.command.Covers(manifest.Path(e.GetPath()))
	})
}

// addUnsent names the edits of a wait's subject that wait on a member. A held one fails the wait, unless that skips the gateway.
func (a *memberAnswer) addUnsent(t *pb.TreeState, edits []artifact.Unsent, s subject) {
	for _, e := range edits {
		it := unsentItem(e)
		isCovered := s.whole && len(s.paths) == 0 || s.has(it)
		if isCovered && (!e.IsHeld || serving.Read(t).Traffic().IsOutOfService()) {
			a.artifacts = append(a.artifacts, &pb.NodeArtifact{Node: a.member.Name, Tree: t.GetName(), Artifact: wire.EncodeItem(it)})
		}
	}
}

// unsentItem tells the user of a wait about an edit that the revision lacks.
func unsentItem(e artifact.Unsent) artifact.Item {
	why := "an edit of it waits on this node until the gateway has loaded it"
	switch {
	case e.IsHeld:
		why = "an edit of it is held on this node"
	case e.AwaitsSuccessor:
		why = "its deletion waits on this node for the next version, for a minute or until `gatesync wait` there"
	case e.AwaitsStart:
		why = "an edit of it waits on this node until the gateway has started and loaded it"
	}
	return artifact.Item{Path: string(e.Path), State: artifact.Pending, Why: why}
}

// isUnsent reports whether an artifact of an answer has no revision yet. A wait names it even if it does not wait for that gateway.
func isUnsent(said *pb.NodeArtifact) bool {
	return artifact.State(said.GetArtifact().GetState()) == artifact.Pending && said.GetArtifact().GetRevision() == 0
}
