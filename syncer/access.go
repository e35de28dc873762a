package syncer

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
)

// accessInterval is how soon a new account or a new rule `access` takes effect on files that do not change.
const accessInterval = 10 * time.Second

// followAccess applies new accounts of this machine, a changed rule `access` and changed connections between trees until ctx ends.
func (s *Syncer) followAccess(ctx context.Context) {
	connected := s.cfg.Connected()
	for was := s.tree.AccessPolicy(); s.cfg.Access != nil && await.For(ctx, periodic.UntilNext(accessInterval)) == nil; {
		if err := s.tree.RepairAccess(); err != nil {
			s.cfg.Logger.Debug("cannot give files to their accounts", "tree", s.cfg.Tree, "err", err)
		}
		is, dirs := s.tree.AccessPolicy(), s.cfg.Connected()
		if is.Level != was.Level || is.Supported != was.Supported || !slices.Equal(dirs, connected) {
			was, connected = is, dirs
			s.scanner.request("")
		}
	}
}
