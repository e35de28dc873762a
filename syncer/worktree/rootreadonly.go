package worktree

import (
	"errors"

	"golang.org/x/sys/unix"
)

// ReadOnly reports whether the root is lost because its file system is read-only for the daemon.
func (k *rootKeeper) ReadOnly() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lost != "" && errors.Is(k.cause, unix.EROFS)
}
