package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// writebackStep is how much of a large file goes to the disk at a time.
const writebackStep = 8 << 20

// Writeback lets a file go to the disk while it is written, at most two steps behind. So its flush
// takes little time, and that of a small file does not wait for the whole large one. It makes nothing
// durable. The zero value is for a new file.
type Writeback struct{ begun, waited int64 }

// Wrote is called after each write, with the length of the file.
func (w *Writeback) Wrote(f *os.File, end int64) error {
	if end-w.begun < writebackStep {
		return nil
	}
	// The kernel reports a failed write only once. So this error counts as one of the flush.
	err := Control(f, func(fd int) error {
		err := unix.SyncFileRange(fd, w.begun, end-w.begun, unix.SYNC_FILE_RANGE_WRITE)
		if err != nil || w.begun == w.waited { // a length of 0 would mean the whole file
			return err
		}
		return unix.SyncFileRange(fd, w.waited, w.begun-w.waited, unix.SYNC_FILE_RANGE_WAIT_BEFORE)
	})
	w.waited, w.begun = w.begun, end
	errno := unix.Errno(0)
	if errors.As(err, &errno) && (errno == unix.EIO || errno == unix.ENOSPC || errno == unix.EDQUOT) {
		return pathError("write", f.Name(), err)
	}
	return nil // the flush does it
}
