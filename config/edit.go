package config

import (
	"os"
	"path/filepath"
	"syscall"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/smallfile"
)

// editFile replaces a file, so that a crash leaves the old or the new one. It keeps the mode, and
// also the owner if this process runs as root. It follows symbolic links.
func editFile(path string, edit func([]byte) ([]byte, error)) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	old, err := smallfile.Read(path, smallfile.Settings)
	if err != nil {
		return err
	}
	text, err := edit(old)
	if err != nil {
		return err
	}
	var owner *atomicfile.Owner
	if was, ok := info.Sys().(*syscall.Stat_t); ok && os.Geteuid() == 0 { // the daemon may run as another user
		owner = &atomicfile.Owner{UID: int(was.Uid), GID: int(was.Gid)}
	}
	return atomicfile.Replace(path, text, info.Mode().Perm(), owner)
}
