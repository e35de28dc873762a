package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// accessInterval is how often WatchAccess examines the directories.
const accessInterval = time.Second

// WatchAccess returns an error when one of the directories becomes read-only for the service, and nil
// when ctx ends. systemd opens the directories that exist at the start, so only another start opens
// one that was created or replaced later. A directory that was read-only from the start is no reason.
func WatchAccess(ctx context.Context, dirs []string) error {
	gates := make([]*vfs.Gate, len(dirs))
	for i, dir := range dirs {
		gates[i] = vfs.NewGate(dir)
		defer context.AfterFunc(ctx, gates[i].Hurry)()
	}
	armed := make([]bool, len(dirs)) // the directory was missing or writable
	for {
		for i, dir := range dirs {
			readOnly, err := vfs.Pass(gates[i], "statfs", func() (bool, error) {
				var st unix.Statfs_t
				err := unix.Statfs(dir, &st)
				return err == nil && st.Flags&unix.ST_RDONLY != 0, err
			}, nil)
			if readOnly && armed[i] {
				return fmt.Errorf("%s has appeared or changed, and is read-only for the service; "+
					"the daemon exits so that systemd starts it with access", dir)
			}
			armed[i] = armed[i] || err == nil && !readOnly || errors.Is(err, fs.ErrNotExist)
		}
		if await.For(ctx, accessInterval) != nil {
			return nil
		}
	}
}
