package linkstate

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxUnsent bounds what waits in a socket ahead of an urgent message. It does not limit the bytes under way.
const maxUnsent = 128 << 10

func limitUnsent(c net.Conn) {
	withSocket(c, func(fd int) {
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent) // an old kernel queues more
	})
}

// delivered returns how many bytes the other machine has acknowledged. It reports false for a closed socket, and before Linux 4.1.
func delivered(c net.Conn) (count int64, known bool) {
	if model, ok := c.(interface{ Delivered() (int64, bool) }); ok { // of a platform.Network
		return model.Delivered()
	}
	withSocket(c, func(fd int) {
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			count = int64(info.Bytes_acked)
		}
	})
	return count, count > 0
}

// withSocket calls use if c is an open socket of the kernel.
func withSocket(c net.Conn, use func(fd int)) {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { use(int(fd)) }) // it fails only for a closed socket
	}
}
