package product

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/oldkernel"
	"github.com/gatesync/gatesync/manifest"
)

type fileStat struct {
	dev           uint64
	born, changed int64 // born is 0 if it is unknown
}

// stat asks no file server, because a mount in the product may hang.
func stat(path string, flags int) (fileStat, error) {
	var x unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, flags|unix.AT_STATX_DONT_SYNC|unix.AT_NO_AUTOMOUNT, unix.STATX_BTIME|unix.STATX_CTIME, &x)
	if oldkernel.Missing(err) {
		var st unix.Stat_t
		err = unix.Fstatat(unix.AT_FDCWD, path, &st, flags)
		return fileStat{dev: st.Dev, changed: st.Ctim.Nano()}, err
	}
	st := fileStat{dev: unix.Mkdev(x.Dev_major, x.Dev_minor), changed: x.Ctime.Sec*1e9 + int64(x.Ctime.Nsec)}
	if x.Mask&unix.STATX_BTIME != 0 {
		st.born = x.Btime.Sec*1e9 + int64(x.Btime.Nsec)
	}
	return st, err
}

// handleOf returns the kernel's handle of a file, or "" if its file system has none.
func handleOf(path string) string {
	handle, _, err := unix.NameToHandleAt(unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW)
	if err != nil {
		return ""
	}
	return hex.EncodeToString(handle.Bytes())
}

// walk visits the entries below dir that are on its file system. It enters a directory if visit returns true.
func walk(dir string, visit func(path string) bool) {
	here, err := stat(dir, 0)
	if err != nil {
		return
	}
	entries, _ := os.ReadDir(dir) // it may be going
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); !strings.HasPrefix(e.Name(), manifest.MarkerDir) && visit(path) && e.IsDir() {
			if below, err := stat(path, 0); err == nil && below.dev == here.dev {
				walk(path, visit)
			}
		}
	}
}

// Count returns the number of entries below a directory.
func Count(dir string) (entries int) {
	walk(dir, func(string) bool { entries++; return true })
	return entries
}

// Activity returns a number that changes with each write below a directory, except where a running gateway writes all the time.
func Activity(dir string) (sum int64) {
	walk(dir, func(path string) bool {
		if slices.Contains([]string{"logs", "tmp", "temp", "work", "database", "data", "solr", "nohup.out"}, filepath.Base(path)) {
			return false
		}
		st, _ := stat(path, unix.AT_SYMLINK_NOFOLLOW) // a file that has gone adds nothing
		sum += st.changed
		return true
	})
	return sum
}
