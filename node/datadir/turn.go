package datadir

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/wait"
)

const (
	turnInterval = 25 * time.Millisecond
	// turnNoticeTimeout is how long AwaitTurn waits before it says so.
	turnNoticeTimeout = time.Second
)

// AwaitTurn waits until no other process is starting a daemon in the directory or running its node
// for a command. A daemon ends its turn when its socket is open, and a command when it has closed the
// node. So they wait for each other, where Lock would make one of them fail.
//
// It calls waiting once if the wait is long. If the directory cannot be locked at all, it returns at
// once, because Lock still protects the directory and reports what is wrong.
func (d Dir) AwaitTurn(ctx context.Context, waiting func()) (end func(), err error) {
	dir, err := os.Open(string(d))
	if err != nil {
		return func() {}, nil
	}
	end = func() { _ = dir.Close() } // nothing was written
	begun, said := time.Now(), false
	for errors.Is(unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) {
		if !said && time.Since(begun) > turnNoticeTimeout {
			said = true
			waiting()
		}
		if err := wait.For(ctx, turnInterval); err != nil {
			end()
			return nil, err
		}
	}
	return end, nil
}
