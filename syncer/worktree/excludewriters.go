package worktree

import (
	"context"
	"errors"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/openfile"
)

// exclusion is what shows that no program is in the middle of writing a file. It may have neither
// proof where leases do not work.
type exclusion struct {
	st       vfs.Stat  // the version of the file for which that holds
	lease    vfs.Lease // no program has the file open for writing; closing the file releases it
	complete bool      // a program keeps the file open, but it is a whole document that has rested
}

// excludeWriters returns vfs.ErrWriter if a program is known to be writing the open file of p.
func (t *Tree) excludeWriters(ctx context.Context, f vfs.File, p manifest.Path) (exclusion, error) {
	lease, err := t.lease(ctx, f)
	mayBeComplete := t.cfg.OpenDocuments && errors.Is(err, vfs.ErrWriter)
	if err != nil && !mayBeComplete && !errors.Is(err, vfs.ErrNoLease) {
		return exclusion{}, err
	}

	st, err := f.Stat()
	if err != nil || !mayBeComplete {
		return exclusion{st: st, lease: lease}, err
	}

	// Leases work, so the disk is local and its times come from this machine's clock.
	age := t.cfg.Now().Sub(time.Unix(0, st.CTime))
	if !openfile.IsComplete(p, f, st.Size, age) {
		return exclusion{}, vfs.ErrWriter
	}
	return exclusion{st: st, complete: true}, nil
}
