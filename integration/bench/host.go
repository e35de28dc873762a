package main

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

const (
	ownNamespace = "/proc/thread-self/ns/net"
	deviceName   = "far0"
	// deviceQueue is how many packets a device holds. The default of 500 loses packets whenever
	// the benchmark waits for a processor.
	deviceQueue = 20_000
)

// host is where a process runs. A host without a namespace is the benchmark's own loopback.
type host struct {
	ip        netip.Addr
	namespace *os.File
	device    *os.File // reads the packets that the host sends, and writes those that it receives
}

func loopbackHost() *host { return &host{ip: netip.AddrFrom4([4]byte{127, 0, 0, 1})} }

// newHost creates a network namespace with a loopback and a TUN device, whose MTU is 1,500 bytes.
// With offload, TCP passes up to 64 KB to the device at once, as it does with a network card.
func newHost(ip netip.Addr, offload bool) (*host, error) {
	h := &host{ip: ip}
	err := inNamespace(func() error { return unix.Unshare(unix.CLONE_NEWNET) }, func() (err error) {
		if h.namespace, err = os.Open(ownNamespace); err != nil {
			return err
		}
		if h.device, err = openDevice(offload); err != nil {
			return err
		}
		return errors.Join(raiseLoopback(), raiseDevice(ip))
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create the host %s: %w", ip, err), h.close())
	}
	return h, nil
}

func (h *host) close() (err error) {
	for _, f := range []*os.File{h.device, h.namespace} {
		if f != nil {
			err = errors.Join(err, f.Close())
		}
	}
	return err
}

// do calls f on the host. Sockets and processes that f creates in its own goroutine stay there.
func (h *host) do(f func() error) error {
	if h.namespace == nil {
		return f()
	}
	return inNamespace(func() error { return unix.Setns(int(h.namespace.Fd()), unix.CLONE_NEWNET) }, f)
}

// inNamespace calls f on a thread that enter has moved into another network namespace. The thread
// returns afterwards instead of ending, because its end would kill the daemons that f has started.
func inNamespace(enter, f func() error) error {
	runtime.LockOSThread()
	home, err := os.Open(ownNamespace)
	if err != nil {
		runtime.UnlockOSThread()
		return err
	}
	if err = enter(); err == nil {
		err = f()
	}
	stuck := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET)
	if stuck == nil { // otherwise no other goroutine may use this thread
		runtime.UnlockOSThread()
	}
	return errors.Join(err, stuck, home.Close())
}

// openDevice creates the TUN device of the present namespace.
func openDevice(offload bool) (*os.File, error) {
	req, err := unix.NewIfreq(deviceName)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("/dev/net/tun: %w", err)
	}
	features := unix.TUN_F_CSUM
	if offload {
		features |= unix.TUN_F_TSO4
	}
	req.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
	if err := errors.Join(unix.IoctlIfreq(fd, unix.TUNSETIFF, req), unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, features)); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), deviceName), nil
}

// raiseDevice gives the TUN device an address in a /24 network and switches it on.
func raiseDevice(ip netip.Addr) error {
	return errors.Join(
		configure(deviceName, unix.SIOCSIFADDR, func(r *unix.Ifreq) error { return r.SetInet4Addr(ip.AsSlice()) }),
		configure(deviceName, unix.SIOCSIFNETMASK, func(r *unix.Ifreq) error { return r.SetInet4Addr([]byte{255, 255, 255, 0}) }),
		configure(deviceName, unix.SIOCSIFTXQLEN, func(r *unix.Ifreq) error { r.SetUint32(deviceQueue); return nil }),
		raise(deviceName),
	)
}
