package vfs

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/oldkernel"
)

// CanFlushTogether reports whether one syncfs makes everything on the file system of f durable, and reports failed
// writes. If it does not, flush files and directories one by one.
func CanFlushTogether(f *os.File) bool {
	return Control(f, checkSyncfs) == nil
}

// checkSyncfs returns nil for the file systems that are known to honour syncfs. The call succeeds on all others, too.
// But the kernel does not pass it to a FUSE daemon, an overlay may lie on anything, and a file server has its own cache.
func checkSyncfs(fd int) error {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(fd, &fs); err != nil {
		return err
	}

	known := []uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, unix.TMPFS_MAGIC}
	if !SyncFSReportsErrors() || !slices.Contains(known, uint32(fs.Type)) {
		return errors.ErrUnsupported
	}
	return nil
}

// SyncFSReportsErrors reports whether syncfs of the running kernel returns an error for
// content that it could not write. CanFlushTogether also asks the file system.
var SyncFSReportsErrors = sync.OnceValue(func() bool {
	var u unix.Utsname
	return oldkernel.HasSyncfs() && unix.Uname(&u) == nil && syncfsReportsErrors(unix.ByteSliceToString(u.Release[:]))
})

// syncfsReportsErrors decides by the kernel's release ("5.4.0-150-generic"). Linux 5.8
// is the first that reports errors. A release that cannot be read counts as an old one.
func syncfsReportsErrors(release string) bool {
	var major, minor int
	_, err := fmt.Sscanf(release, "%d.%d", &major, &minor)
	return err == nil && (major > 5 || major == 5 && minor >= 8)
}
