package syncer

import (
	"context"
	"fmt"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/oldfiles"
)

// checkKeptFolders returns oldfiles.ErrDoubtfulDirectory if some old files are in a folder that a user has kept and moved back.
func (s *Syncer) checkKeptFolders(ctx context.Context, old []manifest.Path) error {
	if len(old) == 0 {
		return nil
	}
	_, ancestors, err := s.snapshot(ctx)
	if err != nil {
		return err
	}
	root, done, err := s.tree.Root().BorrowVerified()
	if err != nil {
		return err
	}
	defer done()

	for _, p := range old {
		was, _ := ancestors.Get(p)
		if folder := keptFolder(root.FS, p, was.Stamp.CTime); folder != "" {
			return fmt.Errorf("folder %q: %w", folder, oldfiles.ErrDoubtfulDirectory)
		}
	}
	return nil
}

// keptFolder returns the folder whose move has put a file in the place of one that was written at the time placed, or "".
// No program can set change times. So the files of an unpacked backup have new ones, and the folders of a snapshot have old ones.
func keptFolder(root vfs.FS, p manifest.Path, placed int64) manifest.Path {
	if file, err := root.Lstat(p); err != nil || file.CTime >= placed {
		return ""
	}

	for dir := p.Dir(); dir != ""; dir = dir.Dir() {
		if mayHaveMoved(root, dir, placed) {
			return dir
		}
	}
	return ""
}

// mayHaveMoved reports whether a folder has the traces of a move since a time: it has changed, and so has the list of its parent.
func mayHaveMoved(root vfs.FS, dir manifest.Path, since int64) bool {
	folder, err := root.Lstat(dir)
	if err != nil || folder.CTime <= since {
		return false
	}
	parent, err := root.Lstat(dir.Dir())
	return err == nil && parent.MTime > since
}
