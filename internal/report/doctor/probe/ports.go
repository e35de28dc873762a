package probe

import (
	"context"
	"errors"
	"net"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/report/doctor"
)

// Port tries to listen on an address of the settings, and stops at once. key is its
// name there.
func (Machine) Port(ctx context.Context, key, address string) doctor.Port {
	p := doctor.Port{Key: key, Address: address}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		p.Err, p.InUse, p.Absent = err.Error(), errors.Is(err, unix.EADDRINUSE), errors.Is(err, unix.EADDRNOTAVAIL)
		return p
	}
	_ = l.Close() // nothing was accepted
	return p
}
