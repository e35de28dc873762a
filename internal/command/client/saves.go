package client

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds/bypath"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file keeps a stale source from undoing what users have saved on a gateway, because no repository has those saves.

// maxSelectedPaths is for how many paths the daemon selects revisions. It compares each with each change, so for more it sends all.
const maxSelectedPaths = 32

// pathHistory is what the kept revisions say about a path.
type pathHistory struct {
	last    manifest.Commit  // the newest one that has changed its content
	earlier []manifest.Entry // the versions that were replaced
}

// guardSaves refuses changes that put an earlier version over a save, or that delete a saved file only because the source lacks it.
func (p *publisher) guardSaves(ctx context.Context, changes []manifest.Committed) error {
	changes = lists.Filter(changes, func(ch manifest.Committed) bool { return bypath.MayBeSaved(string(ch.Path)) })
	if len(changes) == 0 {
		return nil
	}
	histories, err := p.readHistories(ctx, changes)
	if err != nil {
		return err
	}

	var undone []manifest.Path
	for _, ch := range changes {
		undoes, err := p.undoesSave(ch, histories[ch.Path])
		if err != nil {
			return err
		}
		if undoes {
			undone = append(undone, ch.Path)
		}
	}
	if len(undone) > 0 {
		undone = p.withoutRefused(ctx, undone)
	}
	if len(undone) == 0 {
		return nil
	}

	what := fmt.Sprintf("the source lacks what was saved on a gateway: %s (`gatesync log -p %s`)",
		andOthers(undone[0], len(undone)-1, "file"), text.Quote(string(undone[0])))
	if p.Preview {
		p.daemon.Notice("this would be refused without --force, because " + what)
		return nil
	}
	return fmt.Errorf("nothing was committed: %s; bring the source up to date, or add --force to undo that", what)
}

func (p *publisher) readHistories(ctx context.Context, changes []manifest.Committed) (map[manifest.Path]pathHistory, error) {
	request := &pb.LogRequest{Tree: p.in.Tree, Paths: true, Limit: math.MaxInt32}
	if len(changes) <= maxSelectedPaths {
		request.Under = lists.Map(changes, func(ch manifest.Committed) []byte { return []byte(ch.Path) })
	}

	histories := map[manifest.Path]pathHistory{}
	err := p.daemon.Commits(ctx, request, func(commit manifest.Commit) error {
		for _, ch := range commit.Changes {
			if ch.New.SameContent(ch.Old.Entry) {
				continue
			}
			h := histories[ch.Path]
			if h.last.Revision == 0 {
				h.last = commit
			}
			h.earlier = append(h.earlier, ch.Old.Entry)
			histories[ch.Path] = h
		}
		return nil
	})
	return histories, err
}

// undoesSave reports whether a change undoes a save. The gateway's log may not have been read, so the Publisher's
// file names count too, unless a command has written the file.
func (p *publisher) undoesSave(ch manifest.Committed, h pathHistory) (bool, error) {
	mayBeSave := ch.Old.Entry.IsLeaf() && takeback.InPlace(h.last) && bypath.IsNamedLikeASave(string(ch.Path))
	if !mayBeSave && !takeback.IsSaved(h.last, ch.Path) {
		return false, nil
	}
	if ch.New.Absent() {
		return p.Delete && !p.isRemovedByName(ch.Path), nil
	}

	source, isPublished := lists.Find(p.files, func(f sourceFile) bool { return f.path == ch.Path })
	sameSize, exists := lists.Find(h.earlier, func(e manifest.Entry) bool { return e.HasContent() && e.Size == ch.New.Size })
	if !isPublished || !exists {
		return false, nil
	}
	published, err := source.entry(sameSize)
	return slices.ContainsFunc(h.earlier, published.SameContent), err
}

func (p *publisher) isRemovedByName(path manifest.Path) bool {
	return slices.ContainsFunc(p.in.Paths, func(named manifest.Path) bool { return path == named || path.Under(named) })
}

// withoutRefused leaves out the files that a gateway has refused, because an earlier version is their repair.
func (p *publisher) withoutRefused(ctx context.Context, paths []manifest.Path) []manifest.Path {
	for _, refusal := range p.daemon.Refusals(ctx) {
		if refusal.Tree == p.in.Tree {
			paths = slices.DeleteFunc(paths, func(path manifest.Path) bool { return string(path) == refusal.Path })
		}
	}
	return paths
}
