package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// inside marks the process that runs in the network namespace.
const inside = "GATESYNC_BENCH_INSIDE"

// enterNamespace runs this program again in a network namespace with nothing but a loopback, and
// returns its exit code. It needs no root where users may create namespaces.
func enterNamespace() (int, error) {
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), inside+"=1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGTERM}
	if os.Getuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}}
	}
	signal.Ignore(syscall.SIGINT) // the other process gets it, too, and cleans up
	err := cmd.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return exit.ExitCode(), nil
	}
	return 0, err
}

// raiseLoopback switches the loopback of a new namespace on.
func raiseLoopback() error { return raise("lo") }

func raise(device string) error {
	return configure(device, unix.SIOCSIFFLAGS, func(r *unix.Ifreq) error { r.SetUint16(unix.IFF_UP); return nil })
}

// configure changes one setting of a network device. See netdevice(7).
func configure(device string, setting uint, fill func(*unix.Ifreq) error) error {
	req, err := unix.NewIfreq(device)
	if err != nil {
		return err
	}
	if err := fill(req); err != nil {
		return err
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(unix.IoctlIfreq(fd, setting, req), unix.Close(fd)); err != nil {
		return fmt.Errorf("configure the network device %s: %w", device, err)
	}
	return nil
}

// loopbackBytes returns how many bytes the loopback has carried so far.
func loopbackBytes() (int64, error) {
	text, err := os.ReadFile("/proc/thread-self/net/dev")
	if err != nil {
		return 0, err
	}
	_, line, _ := strings.Cut(string(text), "lo:")
	fields := strings.Fields(line)
	if len(fields) == 0 {
		return 0, errors.New("/proc/net/dev has no loopback")
	}
	return strconv.ParseInt(fields[0], 10, 64)
}
