package syncer

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/periodic"
)

// accessInterval is how soon a new account or a new rule `access` takes effect on files that do not change.
const accessInterval = 10 * time.Second

// followAccess applies new accounts of this machine and a changed rule `access` until ctx ends.
func (s *Syncer) followAccess(ctx context.Context) {
	for was := s.tree.AccessPolicy(); s.cfg.Access != nil; {
		select {
		case <-ctx.Done():
			return
		case <-periodic.Next(accessInterval):
		}
		if err := s.tree.RepairAccess(); err != nil {
			s.cfg.Logger.Debug("cannot give files to their accounts", "tree", s.cfg.Tree, "err", err)
		}
		if is := s.tree.AccessPolicy(); is.Level != was.Level || is.Supported != was.Supported {
			was = is
			s.scanner.request("")
		}
	}
}
