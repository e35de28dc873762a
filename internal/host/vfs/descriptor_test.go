package vfs

import (
	"bytes"
	"io"
	"io/fs"
	"testing"
	"testing/iotest"

	"golang.org/x/sys/unix"
)

func TestADescriptorStaysOpenForACallThatUsesIt(t *testing.T) {
	var pipe [2]int
	ok(t, unix.Pipe2(pipe[:], unix.O_CLOEXEC|unix.O_NONBLOCK))
	reader, writer := &descriptor{fd: pipe[0]}, &descriptor{fd: pipe[1]}
	defer reader.close()
	ok(t, writer.do(func(fd int) error {
		ok(t, writer.close())
		checkErrorIs(t, "a later call", writer.do(func(int) error { return nil }), fs.ErrClosed)
		_, err := unix.Write(fd, []byte("x"))
		return err
	}))
	checkErrorIs(t, "a second close", writer.close(), fs.ErrClosed)
	two := func(fd FD) (int, error) { return fd.Read(make([]byte, 2)) }
	if n, err := reader.read(two); n != 1 || err != nil {
		t.Fatalf("read %d bytes, %v", n, err)
	}
	_, err := reader.read(two)
	checkErrorIs(t, "the other end after the call", err, io.EOF)
}

func TestAFileReadsAsPackageIOSays(t *testing.T) {
	r, content := open(t), bytes.Repeat([]byte("0123456789"), 100)
	write(t, r, "f", string(content))
	f, err := r.Open("f")
	ok(t, err)
	ok(t, iotest.TestReader(f, content))
	ok(t, f.Close())
	_, err = f.Read(make([]byte, 1))
	checkErrorIs(t, "a read after Close", err, fs.ErrClosed)
}
