package syncer

import (
	"context"
	"io"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// maySendEarly reports whether the file at p may leave this node before it is read to its end.
// A check has to see all of it first.
func (s *Syncer) maySendEarly(ctx context.Context, p manifest.Path) bool {
	if s.cfg.PutAndSend == nil || s.cfg.Check != nil || s.cfg.Ignore.Match(p, false) {
		return false
	}
	may, err := ask(ctx, s, func(l *loop.Loop) bool { return l.WouldProposeNew(p) })
	return may && err == nil
}

// earlySender is a store that sends a file to other nodes while it takes it in.
type earlySender struct {
	store      worktree.PutContent
	putAndSend func(r io.Reader, size int64) (manifest.BlobRef, error)
}

// Put implements worktree.PutContent.
func (e earlySender) Put(r io.Reader) (manifest.BlobRef, error) {
	if file, ok := r.(interface{ Size() int64 }); ok {
		return e.putAndSend(r, file.Size())
	}
	return e.store.Put(r)
}
