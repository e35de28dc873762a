package booted

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// PowerOff ends all processes of the host at once. It sends no further packet until [Host.PowerOn].
// Unlike a real disk, its disk keeps what was not flushed.
func (h *Host) PowerOff(t testing.TB) {
	t.Helper()
	h.outside(t, `ip link set "$port" down`)
	if err := os.WriteFile(filepath.Join(h.cgroup, "cgroup.kill"), []byte("1"), 0); err != nil {
		t.Fatal(err)
	}
	<-h.ended
}

// PowerOn boots a host after [Host.PowerOff].
func (h *Host) PowerOn(t testing.TB) {
	t.Helper()
	h.outside(t, `ip link set "$port" up`)
	h.Boot(t)
}

// OnDisk runs a script on the disk of a host that is off.
func (h *Host) OnDisk(t testing.TB, script string) {
	t.Helper()
	h.outside(t, `chroot "$disk/root" bash -ec "$1"`, script)
}

// FillDisk leaves no free space on the host's disk, until empty is called.
func (h *Host) FillDisk(t testing.TB) (empty func()) {
	t.Helper()
	h.outside(t, `mount -o remount,size=$(($(df -k --output=used "$disk" | tail -1) + 4096))k "$disk"; ! cat /dev/zero >"$disk/ballast"`)
	return func() { h.outside(t, `rm "$disk/ballast"; mount -o remount,size=50% "$disk"`) }
}

// outside runs a script where the disks and the bridge are. $disk and $port are those of the host.
func (h *Host) outside(t testing.TB, script string, args ...string) {
	t.Helper()
	n := h.network
	enter := []string{"--mount=" + n.namespace("mnt"), "--net=" + n.namespace("net"), "bash", "-euc", script, "outside"}
	cmd := exec.Command("nsenter", append(enter, args...)...)
	cmd.Env = append(environment(), "disk="+filepath.Join(n.disks, h.Name), "port=port"+strings.TrimPrefix(h.Name, "gw"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %s: %v: %s", h.Name, script, err, out)
	}
}

// Dial connects from the host to an IP address and port.
func (h *Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	runtime.LockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		runtime.UnlockOSThread()
		return nil, err
	}
	defer home.Close()
	var conn net.Conn
	there, err := os.Open(filepath.Join("/proc", h.systemd, "ns", "net"))
	if err == nil {
		err = errors.Join(unix.Setns(int(there.Fd()), unix.CLONE_NEWNET), there.Close())
	}
	if err == nil {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
	}
	if unix.Setns(int(home.Fd()), unix.CLONE_NEWNET) == nil { // otherwise the thread must not be reused
		runtime.UnlockOSThread()
	}
	return conn, err
}
