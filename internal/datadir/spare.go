package datadir

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/oldkernel"
)

// spareSize is room for node.json many times over.
const spareSize = 64 << 10

// KeepSpare reserves a little room on the disk. A start has to write node.json. With the
// reserve, a node with a full disk can start, report the full disk, and go on when there is
// room. If there is no room for the reserve now, a later start makes it.
func (d Dir) KeepSpare() {
	if st, err := os.Stat(d.spare()); err == nil && st.Size() == spareSize {
		return
	}
	f, err := os.OpenFile(d.spare(), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	err = unix.Fallocate(int(f.Fd()), 0, 0, spareSize)
	if errors.Is(err, unix.EOPNOTSUPP) || oldkernel.Missing(err) {
		_, err = f.Write(make([]byte, spareSize))
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(d.spare())
	}
}

func (d Dir) spare() string { return d.Path("spare") }

// orSpare writes, on a full disk with the room that was kept.
func (d Dir) orSpare(write func() error) error {
	err := write()
	if (errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)) && os.Remove(d.spare()) == nil {
		return write()
	}
	return err
}
