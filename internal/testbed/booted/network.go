package booted

import (
	"bufio"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// SharedDir is the path at which the hosts see [Network.Shared].
const SharedDir = "/shared"

//go:embed network.sh
var networkScript string

// Network is a group of hosts that reach each other.
type Network struct {
	Hosts []*Host
	// Shared is a directory of this machine. Every user of every host may write to it.
	Shared string

	disks  string // the mount point of the hosts' disks, which is empty for this machine
	cgroup string // contains the cgroups of the hosts
	holder int    // the process that keeps the disks and the bridge
}

// Start boots count hosts, and returns when all of them have reached multi-user.target.
func Start(t testing.TB, count int) *Network {
	t.Helper()
	return StartOn(t, "/", count)
}

// StartOn is Start for hosts whose disks begin as the root file system in a directory, which stays unchanged.
func StartOn(t testing.TB, root string, count int) *Network {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("booting hosts needs root")
	}
	n := &Network{Shared: t.TempDir(), disks: t.TempDir()}
	if err := os.Chmod(n.Shared, os.ModeSticky|0o777); err != nil {
		t.Fatal(err)
	}
	var err error
	if n.cgroup, err = newCgroup(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := removeCgroup(n.cgroup); err != nil {
			t.Error(err)
		}
	})
	stop, err := n.hold(root, count)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stop()
		for _, h := range n.Hosts {
			if h.ended != nil {
				<-h.ended
			}
		}
	})
	for i := 1; i <= count; i++ {
		n.Hosts = append(n.Hosts, &Host{Name: fmt.Sprint("gw", i), Address: fmt.Sprint("10.0.0.", i), network: n})
	}
	if err := Each(n.Hosts, (*Host).boot); err != nil {
		t.Fatal(err)
	}
	return n
}

// hold starts the process that makes the disks and the bridge. stop ends it, and all hosts with it.
func (n *Network) hold(root string, count int) (stop func(), err error) {
	cmd := exec.Command("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
		"bash", "-c", networkScript, "network", n.disks, strconv.Itoa(count), root)
	var stderr strings.Builder
	cmd.Stderr, cmd.Env = &stderr, environment()
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	stop = func() {
		_ = stdin.Close() // fails only if the process has ended
		_ = cmd.Wait()    // a failure has shown before
	}
	if line, err := bufio.NewReader(stdout).ReadString('\n'); err != nil || line != "ready\n" {
		stop()
		return nil, fmt.Errorf("making the hosts' disks and network: %s%s", line, &stderr)
	}
	n.holder = cmd.Process.Pid
	return stop, nil
}

// namespace returns the file of one of the holder's namespaces.
func (n *Network) namespace(kind string) string {
	return filepath.Join("/proc", strconv.Itoa(n.holder), "ns", kind)
}

// Must runs a script as root on all hosts at once, and ends the test if it fails on any of them.
func (n *Network) Must(t testing.TB, script string) {
	t.Helper()
	if err := Each(n.Hosts, func(h *Host) error { return h.Run(script).Err() }); err != nil {
		t.Fatal(err)
	}
}

// Each calls do for all hosts at once, and returns their errors.
func Each(hosts []*Host, do func(*Host) error) error {
	errs := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() { errs[i] = do(h) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// environment returns the variables of all processes. The hosts inherit none from the test.
func environment() []string {
	return []string{"LANG=C.UTF-8", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
}
