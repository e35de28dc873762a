package syncer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// restNote is the note beside a shared tree that lists what a restore has left. A node that was off
// during the restore finds only that part of the damage, which may pass its guards.
const restNote = "rest"

// writeRest updates the note for a decision. It runs first, so that no node finds restored files without the note.
func (s *Syncer) writeRest(ctx context.Context, r loop.Ruling) error {
	if at, _ := s.mounts.current(); s.cfg.Mounts == nil || at.Mount == "" && !at.Unknown {
		return nil
	}
	rest, err := ask(ctx, s, func(l *loop.Loop) *repair.Rest {
		changes, alters := l.RestAfter(r)
		if !alters {
			return nil
		}
		return new(repair.RestOf(changes))
	})
	if rest == nil {
		return err
	}
	if len(rest.Changes) == 0 {
		return s.withRoot(func(g *worktree.OpenedRoot) error { return g.FS.RemoveNote(restNote) })
	}
	b, err := json.Marshal(rest)
	if err != nil {
		return err
	}
	return s.withRoot(func(g *worktree.OpenedRoot) error { return g.FS.WriteNote(restNote, b) })
}

// readRest returns what a restore has left in a shared tree.
func (s *Syncer) readRest() (rest repair.Rest, err error) {
	if !s.onMount() {
		return rest, nil
	}
	g, done, err := s.tree.Root().Borrow()
	if err != nil {
		return rest, err
	}
	defer done()
	b, err := g.FS.ReadNote(restNote)
	if errors.Is(err, fs.ErrNotExist) {
		return rest, nil
	}
	if err != nil {
		return rest, fmt.Errorf("read what `restore` has left: %w", err)
	}
	if err := json.Unmarshal(b, &rest); err != nil {
		s.logger.Warn("the note about what `restore` has left is damaged", "err", err)
	}
	return rest, nil
}
