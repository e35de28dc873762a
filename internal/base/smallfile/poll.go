package smallfile

import (
	"errors"
	"io/fs"
	"strings"
	"syscall"
)

// Poll returns the content of a file that is read very often, such as one of /proc or of a gateway. It has no limit.
// os.ReadFile needs more than twice the system calls, because it offers each file to the runtime's poller.
func Poll(path string) (string, error) {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if errors.Is(err, syscall.EINTR) {
		return Poll(path)
	}
	if err != nil {
		return "", &fs.PathError{Op: "open", Path: path, Err: err}
	}
	defer func() { _ = syscall.Close(fd) }() // nothing was written

	var content strings.Builder
	var buffer [4096]byte
	for {
		n, err := syscall.Read(fd, buffer[:])
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return "", &fs.PathError{Op: "read", Path: path, Err: err}
		case n == 0:
			return content.String(), nil
		default:
			content.Write(buffer[:n])
		}
	}
}
