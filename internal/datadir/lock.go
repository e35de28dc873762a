package datadir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// RunningError means that another daemon uses the data directory.
type RunningError struct {
	DataDir string
	PID     string
}

func (e *RunningError) Error() string {
	stop := "stop it first"
	if config.HasService(e.DataDir) {
		stop += " with `" + config.Sudo() + "systemctl stop gatesync`"
	}
	return fmt.Sprintf("another gatesync (process %s) uses %s: %s, or ask it (`gatesync status`)", e.PID, e.DataDir, stop)
}

// Lock locks the directory, so that only one process uses it. The kernel unlocks it when
// the process ends, even if it is killed.
func (d Dir) Lock() (*os.File, error) {
	f, err := os.OpenFile(d.lockFile(), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the data directory: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		pid, _ := io.ReadAll(io.LimitReader(f, 20))
		_ = f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, &RunningError{DataDir: string(d), PID: strings.TrimSpace(string(pid))}
		}
		return nil, fmt.Errorf("lock the data directory: %w", err)
	}
	err = f.Truncate(0)
	if err == nil {
		_, err = f.WriteAt(fmt.Appendln(nil, os.Getpid()), 0) // for RunningError
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("lock the data directory: %w", err), f.Close())
	}
	vfs.SweepReplaced(string(d))
	if err := (vfs.Renamer{}).FinishExchange(d.NewRaft(), d.Raft()); err != nil { // of an interrupted recover
		return nil, errors.Join(fmt.Errorf("complete an interrupted recovery: %w", err), f.Close())
	}
	return f, nil
}

// AwaitTurn waits until no other process is starting a daemon in the directory or running its node
// for a command. A daemon ends its turn when its socket is open, and a command when it has closed the
// node. So they wait for each other, where Lock would make one of them fail. It calls waiting once if the wait is long.
func (d Dir) AwaitTurn(ctx context.Context, waiting func()) (end func(), err error) {
	return atomicfile.Lock(ctx, string(d), waiting)
}

// lockTimeout is how long a starting daemon waits for one that was killed. The killed one
// keeps the lock until its last writes are on the disk.
const lockTimeout = 3 * time.Second

// LockWhenFree locks the directory, and waits for a killed process to end. If a living
// process has the lock, it returns a RunningError.
func (d Dir) LockWhenFree() (*os.File, error) {
	for begun := time.Now(); ; time.Sleep(lockTimeout / 60) {
		f, err := d.Lock()
		if running := (*RunningError)(nil); !errors.As(err, &running) || time.Since(begun) >= lockTimeout {
			return f, err
		}
	}
}

// LockedAfter reports whether the directory was last locked after the last change of a file. A daemon
// locks it at its start.
func (d Dir) LockedAfter(path string) bool {
	lock, lockErr := os.Stat(d.lockFile())
	file, err := os.Stat(path)
	return lockErr == nil && err == nil && lock.ModTime().After(file.ModTime())
}

// LockHolder returns the process that has the lock of the data directory, 0 for
// none.
func (d Dir) LockHolder() int {
	f, err := os.Open(d.lockFile())
	if err != nil {
		return 0
	}
	defer f.Close()
	if err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB); !errors.Is(err, unix.EWOULDBLOCK) {
		return 0 // closing the file unlocks it again
	}
	b, _ := io.ReadAll(io.LimitReader(f, 20))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(b)))
	return max(pid, 1)
}
