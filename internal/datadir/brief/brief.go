package brief

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

func markPath(dataDir string) string { return filepath.Join(dataDir, "brief.lock") }

// Begin marks the next start of the daemon as brief, until end is called.
func Begin(dataDir string) (end func(), err error) {
	path := markPath(dataDir)
	_ = os.Remove(path) // a killed command may have left it

	// Root writes into another user's directory here, so it must not open what is already there.
	mark, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, fmt.Errorf("mark the start of the service: %w", err)
	}
	end = func() {
		_ = os.Remove(path) // without its lock, the file means nothing
		_ = mark.Close()
	}

	if err := errors.Join(mark.Chmod(0o644), unix.Flock(int(mark.Fd()), unix.LOCK_EX)); err != nil {
		end()
		return nil, fmt.Errorf("mark the start of the service: %w", err)
	}
	return end, nil
}

// Run follows the mark for one run of a daemon. The zero value is ready, and safe for concurrent use.
type Run struct{ over atomic.Bool }

// Lasts reports whether the command still runs. After the first no, it does not read the disk again.
func (r *Run) Lasts(dataDir string) bool {
	if !r.over.Load() && !isMarked(dataDir) {
		r.over.Store(true)
	}
	return !r.over.Load()
}

func isMarked(dataDir string) bool {
	mark, err := os.Open(markPath(dataDir))
	if err != nil {
		return false
	}
	defer mark.Close()
	return errors.Is(unix.Flock(int(mark.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
}
