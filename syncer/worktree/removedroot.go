package worktree

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

// CheckRemoved returns nil if the missing root of a record file was removed or never existed. The error
// is ErrRootBare if its file system is not mounted, or if it has another name in the same directory, as
// in the middle of a swap. above is the nearest existing directory above the root.
func CheckRemoved(records, above string) error {
	known, err := peekRecords(records)
	if err != nil || !known.rooted {
		return err
	}
	here, err := vfs.IdentityAt(above)
	if err != nil {
		return err
	}
	was := known.place.RootIdentity
	siblings, err := os.ReadDir(above)
	bare := err == nil && len(siblings) == 0 // like a mount point; many file systems have no id that would tell
	if bare && !was.HasFileSystemID() || was.FileSystem != "" && was.FileSystem != here.FileSystem {
		return fmt.Errorf("%w: its file system is not mounted", ErrRootBare)
	}
	for _, e := range siblings {
		if !e.IsDir() {
			continue
		}
		if id, err := vfs.IdentityAt(filepath.Join(above, e.Name())); err == nil && was.Same(id) {
			return fmt.Errorf("%w: it was renamed to %q", ErrRootBare, e.Name())
		}
	}
	return nil
}
