package vfs

import (
	"io"

	"golang.org/x/sys/unix"
)

// FD reads an open file through its bare descriptor, because an os.File costs several more system
// calls for each file. The caller must keep the file open meanwhile.
type FD int

// Read implements io.Reader.
func (fd FD) Read(b []byte) (int, error) {
	return readInto(b, func() (int, error) { return unix.Read(int(fd), b) })
}

// ReadAt implements io.ReaderAt.
func (fd FD) ReadAt(b []byte, off int64) (n int, err error) {
	for n < len(b) && err == nil {
		var more int
		more, err = readInto(b[n:], func() (int, error) { return unix.Pread(int(fd), b[n:], off+int64(n)) })
		n += more
	}
	return n, err
}

// readInto calls a function that reads into b, and again after a signal. It returns io.EOF at the end.
func readInto(b []byte, call func() (int, error)) (n int, err error) {
	switch err := RetryEINTR(func() (err error) { n, err = call(); return err }); {
	case err != nil:
		return 0, err
	case n == 0 && len(b) > 0:
		return 0, io.EOF
	}
	return n, nil
}
