package syncer

import (
	"context"

	"github.com/gatesync/gatesync/syncer/loop"
)

// Flush is Settle for the command of another node. Paths with temporary names keep their delay, because
// that node cannot know whether a tool is still at work here.
func (s *Syncer) Flush(ctx context.Context) error {
	if err := s.Rescan(ctx); err != nil {
		return err
	}
	mark, err := ask(ctx, s, (*loop.Loop).Mark)
	if err != nil {
		return err
	}
	return s.until(ctx, func(l *loop.Loop) bool { return l.Unsettled(mark) == 0 })
}
