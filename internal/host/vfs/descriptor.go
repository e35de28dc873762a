package vfs

import (
	"errors"
	"io"
	"io/fs"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// descriptor is an open file or directory. Callers get its number only through do. So it is not
// closed, and its number not reused, while a call uses it. close does not wait for such calls.
//
// An os.File promises the same. It also tries to poll each file, and has the runtime watch it, which
// adds up in a large tree. Nothing closes a descriptor that is forgotten.
type descriptor struct {
	fd    int
	name  string       // for people
	users atomic.Int64 // calls of do, and closedBit
}

const closedBit = 1 << 32

// do calls fn with the descriptor. It returns fs.ErrClosed after close.
func (d *descriptor) do(fn func(fd int) error) error {
	for {
		users := d.users.Load()
		if users >= closedBit {
			return fs.ErrClosed
		}
		if d.users.CompareAndSwap(users, users+1) {
			break
		}
	}
	defer func() {
		if d.users.Add(-1) == closedBit {
			_ = unix.Close(d.fd) // the caller of close has not waited
		}
	}()
	return fn(d.fd)
}

// close closes the descriptor, or leaves that to the last call that uses it.
func (d *descriptor) close() error {
	switch users := d.users.Or(closedBit); {
	case users >= closedBit:
		return pathError("close", d.name, fs.ErrClosed)
	case users == 0:
		return pathError("close", d.name, unix.Close(d.fd))
	}
	return nil
}

// stat is fstat.
func (d *descriptor) stat() (st Stat, err error) {
	err = d.do(func(fd int) (err error) { st, err = fstat(fd); return err })
	return st, err
}

// read lets a function read from the descriptor.
func (d *descriptor) read(call func(FD) (int, error)) (n int, err error) {
	err = d.do(func(fd int) (err error) { n, err = call(FD(fd)); return err })
	if errors.Is(err, io.EOF) {
		return n, io.EOF
	}
	return n, pathError("read", d.name, err)
}
