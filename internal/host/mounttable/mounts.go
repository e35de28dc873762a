package mounttable

import (
	"os"
	"strings"

	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// The ways to the kernel's table, which tests replace.
var (
	tablePath = "/proc/self/mountinfo"
	mountOf   = vfs.MountOf
)

// All returns the mounts that this process sees, or none if it cannot read them.
func All() (mounts []vfs.Mount) {
	table, err := os.ReadFile(tablePath)
	if err != nil {
		return nil
	}
	for line := range strings.Lines(string(table)) {
		if m, err := vfs.ParseMount(line); err == nil {
			mounts = append(mounts, m)
		}
	}
	return mounts
}

// IsRemote reports whether a resolved path is on a file system that may hang. The root file system
// never counts, whatever its type, because every path leads through it.
func IsRemote(path string) bool {
	m, err := mountOf(path)
	return err == nil && !m.Local() && m.Point != "/"
}

// Resolve follows the symbolic links of an absolute path until it enters a remote file system, and reports whether it does.
func Resolve(path string) (resolved string, isRemote bool) {
	notLocal := map[string]bool{} // so that the table is read once, and not for each part of the path
	for _, m := range All() {
		if !m.Local() {
			notLocal[m.Point] = true
		}
	}
	return realpath.Until(path, func(next string) bool { return notLocal[next] && IsRemote(next) })
}
