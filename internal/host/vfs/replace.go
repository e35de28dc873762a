package vfs

import (
	"os"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
)

// ReplaceFile replaces a file of the daemon's own, outside of any tree. After a crash either
// the old or the new file is there. It flushes the file and its directory.
func ReplaceFile(path string, content []byte, mode os.FileMode) error {
	return atomicfile.Replace(path, content, mode, nil)
}

// SweepReplaced removes the temporary files that a crash of ReplaceFile has left in
// dir. No ReplaceFile may run in dir meanwhile. Files that cannot be removed do no harm.
func SweepReplaced(dir string) {
	left, _ := GlobDir(dir, "*"+atomicfile.TempPattern)
	for _, file := range left {
		_ = os.Remove(file)
	}
}

// SyncDir flushes the names in one of the daemon's own directories.
func SyncDir(path string) error { return atomicfile.SyncDir(path) }
