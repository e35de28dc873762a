package syncer

import (
	"context"
	"slices"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// checkAlone answers a batch that cannot be committed now, so that the gateway can load it. The check sees it
// together with the edits that already wait, because the gateway reads all of them.
func (s *Syncer) checkAlone(ctx context.Context, e loop.Propose) {
	waiting, err := ask(ctx, s, (*loop.Loop).Uncommitted)
	if err != nil {
		return // ctx has ended
	}
	newer := make(map[manifest.Path]bool, len(e.Changes))
	for _, c := range e.Changes {
		newer[c.Path] = true
	}
	e.Changes = append(slices.DeleteFunc(waiting, func(c manifest.Change) bool { return newer[c.Path] }), e.Changes...)
	if s.check(ctx, &e) {
		s.inbox.post(loop.Proposed{Batch: e.Batch, Err: loop.ErrAlone})
	}
}
