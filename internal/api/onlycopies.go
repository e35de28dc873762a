package api

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// checkOnlyCopies returns an error that names the edits which would be lost with this node's disk, or nil.
func (s *localService) checkOnlyCopies(ctx context.Context) error {
	errs := []error{s.checkLostLogs()}
	for _, t := range s.cfg.Trees.All() {
		edits, err := trees.Ask(ctx, t, s.findOnlyCopies)
		if err == nil && len(edits) > 0 {
			err = fmt.Errorf("only this node has %s", strings.Join(edits, ", and "))
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("tree %s: %w", t.Config.Name, err))
		}
	}
	return errors.Join(errs...)
}

// checkLostLogs returns an error while only this node has something that the cluster has lost in a restore.
func (s *localService) checkLostLogs() error {
	if s.cfg.Dir.HasLostFiles() {
		return fmt.Errorf("only this node has the changes in %s: copy those that you need, and delete that directory", s.cfg.Dir.LostFiles())
	}

	logs, err := s.cfg.Dir.LostLogs()
	if len(logs) > 0 {
		return errors.New("this node is still bringing back what the cluster has lost in a restore (see `gatesync status`)")
	}
	return err
}

func (s *localService) findOnlyCopies(ctx context.Context, t *trees.Tree) ([]string, error) {
	st, err := t.Syncer.LoopStatus(ctx)
	if err != nil {
		return nil, err
	}
	copies, err := t.Syncer.Worktree().UnresolvedCopies()
	if err != nil {
		return nil, err
	}
	return describeOnlyCopies(st, copies, t.Syncer.Worktree().Displaced()), nil
}

// describeOnlyCopies has one text for each kind of edit that no other node has. displaced counts the files that may become saved copies.
func describeOnlyCopies(st loop.Status, copies []worktree.Conflict, displaced int) (kinds []string) {
	add := func(paths []manifest.Path, kind, advice string) {
		if len(paths) > 0 {
			kinds = append(kinds, fmt.Sprintf("%s, such as %q (%s)", text.Plural(len(paths), kind), paths[0], advice))
		}
	}

	var held []manifest.Path
	for _, guard := range guardsOfEdits {
		held = append(held, lists.Filter(st.Noted[guard], func(p manifest.Path) bool { return !st.Notes[p].Entry.IsDir() })...)
	}
	add(held, "held edit", "see `gatesync held --all`")
	add(lists.Map(copies, func(c worktree.Conflict) manifest.Path { return c.Path }), "saved edit",
		"`gatesync conflicts` lists each, to restore or drop it")
	add(lists.Map(st.Busy, func(t loop.Trouble) manifest.Path { return t.Path }), "unread file", "`gatesync why PATH` says why")

	if waiting := max(st.Offering, st.Unsent) + displaced; waiting > 0 {
		kinds = append(kinds, text.Plural(waiting, "uncommitted edit")+" (see `gatesync status`)")
	}
	return kinds
}

// guardsOfEdits hold what a user has written on this node. The other guards hold deletions, or the files of a product or a backup.
var guardsOfEdits = []loop.Guard{
	loop.GuardCheck, loop.GuardGateway, loop.GuardRefused, loop.GuardHidden, loop.GuardRecords,
	loop.GuardWrite, loop.GuardRewritten, loop.GuardVersionEdited,
}
