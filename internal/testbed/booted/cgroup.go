package booted

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// newCgroup makes a cgroup of version 2 inside the cgroup of this process.
func newCgroup() (string, error) {
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return "", err
	}
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	_, own, _ := strings.Cut("\n"+string(groups), "\n0::")
	own, _, _ = strings.Cut(own, "\n")
	for line := range strings.Lines(string(mounts)) {
		if fields := strings.Fields(line); len(fields) > 2 && fields[2] == "cgroup2" {
			return os.MkdirTemp(filepath.Join(fields[1], own), "gatesync-hosts-")
		}
	}
	return "", errors.New("booting hosts needs a mounted cgroup2 file system")
}

// startIn starts a command in a cgroup, which it makes if necessary.
func startIn(cgroup string, cmd *exec.Cmd) error {
	if err := os.MkdirAll(cgroup, 0o755); err != nil {
		return err
	}
	dir, err := os.Open(cgroup)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }() // nothing was written
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(dir.Fd()), Setsid: true}
	return cmd.Start()
}

// removeCgroup removes a cgroup and those inside it. Their processes must have been told to end.
func removeCgroup(cgroup string) error {
	entries, err := os.ReadDir(cgroup)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.IsDir() {
			if err := removeCgroup(filepath.Join(cgroup, entry.Name())); err != nil {
				return err
			}
		}
	}
	return retry(bootTimeout, func() error { return os.Remove(cgroup) })
}
