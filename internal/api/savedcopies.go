package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// Conflicts lists, restores or drops the edits that were saved as conflicts.
func (s *localService) Conflicts(ctx context.Context, req *pb.ConflictsRequest) (*pb.ConflictsResponse, error) {
	if !slices.Contains([]string{"list", "restore", "drop"}, req.GetAction()) {
		return nil, invalid("unknown word %q", req.GetAction())
	}
	chosen, err := s.chooseCopies(ctx, req)
	if err != nil {
		return nil, err
	}

	res := &pb.ConflictsResponse{}
	if req.GetAction() == "restore" {
		return res, s.restoreCopies(ctx, chosen, time.Duration(req.GetTimeoutNs()), res)
	}
	for _, of := range chosen {
		res.Conflicts = append(res.Conflicts, s.describeCopies(of)...)
		if req.GetAction() == "list" {
			continue
		}

		for _, c := range of.copies {
			drop := func(_ context.Context, t *trees.Tree) error { return t.Syncer.Worktree().DropConflict(c.ID) }
			if err := of.tree.Follow(ctx, drop); err != nil {
				return nil, err
			}
		}
	}
	return res, nil
}

// treeCopies are some saved copies of one tree, the oldest first.
type treeCopies struct {
	tree   *trees.Tree
	copies []worktree.Conflict
}

// chooseCopies returns the copies that a request means. It fails if one of its ids is unknown.
func (s *localService) chooseCopies(ctx context.Context, req *pb.ConflictsRequest) (chosen []treeCopies, err error) {
	unknown := lists.Set(req.GetIds())
	isForAll := req.GetAction() == "list" || req.GetAll()
	open, missing := s.cfg.Trees.Ready(ctx, nil)
	for _, t := range open {
		all, err := trees.Ask(ctx, t, func(_ context.Context, t *trees.Tree) ([]worktree.Conflict, error) {
			return t.Syncer.Worktree().Conflicts()
		})
		if err != nil {
			return nil, err
		}

		copies := lists.Filter(all, func(c worktree.Conflict) bool { return isForAll || unknown[c.ID] })
		for _, c := range copies {
			delete(unknown, c.ID)
		}
		if len(copies) > 0 {
			chosen = append(chosen, treeCopies{t, copies})
		}
	}

	if missing != nil && (len(unknown) > 0 || len(chosen) == 0) {
		return nil, refused("%v", missing)
	}
	for id := range unknown {
		return nil, notFound("%q: %v", id, worktree.ErrNoConflict)
	}
	return chosen, nil
}

func (s *localService) describeCopies(of treeCopies) []*pb.Conflict {
	view, _ := s.cfg.Log.View(of.tree.Config.Name)
	return lists.Map(of.copies, func(c worktree.Conflict) *pb.Conflict {
		return &pb.Conflict{
			Id: c.ID, Tree: of.tree.Config.Name, Path: []byte(c.Path), Lost: proto.FromEntry(c.Lost), Winner: uint64(c.Winner),
			TimeNs: c.Time, Why: c.Why.String(), Unusable: of.tree.Current().Syncer.Worktree().WhyUnusable(c, view.Manifest),
		}
	})
}

// restoreCopies writes copies into their trees, and waits for the gateways unless the timeout is 0. It sends no other edit.
// All trees are written first, because the files of several may belong together.
func (s *localService) restoreCopies(ctx context.Context, chosen []treeCopies, timeout time.Duration, res *pb.ConflictsResponse) error {
	begun := time.Now()
	var written []treeCopies
	for _, of := range chosen {
		of.copies = writeCopies(ctx, of, res)
		if len(of.copies) > 0 {
			written = append(written, of)
			res.Conflicts = append(res.Conflicts, s.describeCopies(of)...)
		}
	}

	for _, of := range written {
		if err := of.tree.Follow(ctx, func(ctx context.Context, t *trees.Tree) error { return t.Syncer.FindEdits(ctx, begun) }); err != nil {
			return fmt.Errorf("the saved copies are in tree %s, but are not sent yet: %w", of.tree.Config.Name, err)
		}
	}
	if timeout == 0 {
		return nil
	}

	for _, of := range written {
		paths := lists.Map(of.copies, func(c worktree.Conflict) manifest.Path { return c.Path })
		outcome, err := s.Wait(ctx, &pb.WaitRequest{
			Tree: of.tree.Config.Name, OnlyTree: true, Paths: lists.Bytes(paths),
			TimeoutNs: int64(timeout), BegunNs: begun.UnixNano(), OnlyNew: true,
		})
		if err != nil {
			return fmt.Errorf("the saved copies are in tree %s on this node, but may not be on the others: %w", of.tree.Config.Name, err)
		}
		res.Outcomes = append(res.Outcomes, outcome)
		if isExplained := outcome.GetLostCount() > 0 || len(outcome.GetHeld()) > 0 || outcome.GetRollout() != ""; !isExplained {
			res.Failed = append(res.Failed, s.replacedCopies(of)...)
		}
	}
	return nil
}

// replacedCopies describes the written copies in whose place the cluster has another file. Of several for one path, the last counts.
func (s *localService) replacedCopies(of treeCopies) (texts []string) {
	view, _ := s.cfg.Log.View(of.tree.Config.Name)
	seen := map[manifest.Path]bool{}
	for _, c := range slices.Backward(of.copies) {
		if c.Lost.HasContent() && !seen[c.Path] && !view.Manifest.Entry(c.Path).SameContent(c.Lost) {
			texts = append(texts, fmt.Sprintf("%s %q: another change has replaced it meanwhile: see `gatesync log`", c.ID, c.Path))
		}
		seen[c.Path] = true
	}
	return texts
}

// writeCopies returns the copies that it has written, and adds the others to the failures of res.
func writeCopies(ctx context.Context, of treeCopies, res *pb.ConflictsResponse) []worktree.Conflict {
	failures := map[string]error{}
	var ids []string
	for _, c := range of.copies {
		if of.tree.Current().Ignore.Match(c.Path, c.Lost.IsDir()) {
			failures[c.ID] = fmt.Errorf("its path is ignored, so no other node would get it: `gatesync conflicts show %s` prints it", c.ID)
		} else {
			ids = append(ids, c.ID)
			of.tree.Current().Syncer.NameRestorer(c.Path, c.Lost, remote.ActorOf(ctx).String())
		}
	}

	for _, f := range of.tree.Current().Syncer.RestoreEach(ctx, ids) {
		failures[f.ID] = f.Err
	}
	for _, c := range of.copies {
		if err := failures[c.ID]; err != nil {
			res.Failed = append(res.Failed, fmt.Sprintf("%s %q: %v", c.ID, c.Path, err))
		}
	}
	return lists.Filter(of.copies, func(c worktree.Conflict) bool { return failures[c.ID] == nil })
}
