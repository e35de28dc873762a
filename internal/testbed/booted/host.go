package booted

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// User is the ordinary user of each host. It may use sudo without a password.
const User = "admin"

// The timeouts are long, because they only end tests that fail, and the machine may be busy.
const (
	bootTimeout   = 3 * time.Minute
	scriptTimeout = 5 * time.Minute
	awaitTimeout  = 2 * time.Minute
	retryInterval = 300 * time.Millisecond
)

//go:embed boot.sh
var bootScript string

// loginScript runs the script $2 as the user $1.
const loginScript = `exec setpriv --reuid "$1" --regid "$(id -g "$1")" --init-groups --reset-env env LANG=C.UTF-8 bash -ec "$2"`

// Host is a machine with a running systemd.
type Host struct {
	Name    string
	Address string

	network *Network
	cgroup  string        // of the current boot
	systemd string        // the process ID of its systemd, as this machine sees it
	ended   chan struct{} // closed when the current boot has ended
}

// Result is what a script did.
type Result struct {
	Host, Script string
	Output       string // standard output and standard error
	Code         int    // -1 if the script did not start or was killed
}

// String describes the result for the log of a test.
func (r Result) String() string {
	return fmt.Sprintf("%s$ %s\n%s(exit code %d)", r.Host, strings.TrimSpace(r.Script), r.Output, r.Code)
}

// Err returns an error unless the exit code is 0.
func (r Result) Err() error {
	if r.Code != 0 {
		return errors.New(r.String())
	}
	return nil
}

// boot starts the host's systemd and waits until it has started all enabled units.
func (h *Host) boot() (err error) {
	n := h.network
	if h.cgroup, err = os.MkdirTemp(n.cgroup, h.Name+"-"); err != nil {
		return err
	}
	cmd := exec.Command("nsenter", "--mount="+n.namespace("mnt"), "--pid="+n.namespace("pid_for_children"),
		"nsenter", "--net=/run/netns/"+h.Name, "unshare", "--cgroup", "--mount", "--pid", "--uts", "--ipc", "--fork",
		"bash", "-c", bootScript, "boot", h.Name, filepath.Join(n.disks, h.Name, "root"), n.Shared)
	var stderr strings.Builder
	cmd.Stderr, cmd.Env = &stderr, environment()
	if err := startIn(h.cgroup, cmd); err != nil {
		return err
	}
	ended := make(chan struct{})
	h.ended = ended
	go func() {
		_ = cmd.Wait() // a host ends by a signal
		close(ended)
	}()
	var failed error
	err = retry(bootTimeout, func() error {
		select {
		case <-ended:
			failed = fmt.Errorf("%s did not boot: %s", h.Name, &stderr)
			return nil
		default:
			return h.findSystemd()
		}
	})
	return errors.Join(err, failed)
}

// findSystemd notes the process ID of the host's systemd. It fails until the boot is complete.
func (h *Host) findSystemd() error {
	// systemd moves itself to init.scope. Its children are there too for a moment.
	pids, err := os.ReadFile(filepath.Join(h.cgroup, "init.scope", "cgroup.procs"))
	if err != nil {
		return err
	}
	for pid := range strings.FieldsSeq(string(pids)) {
		status, err := os.ReadFile(filepath.Join("/proc", pid, "status"))
		if err != nil {
			continue
		}
		_, ids, _ := strings.Cut(string(status), "\nNSpid:")
		if ids, _, _ = strings.Cut(ids, "\n"); strings.HasSuffix(ids, "\t1") {
			h.systemd = pid
			return h.Run("systemctl is-system-running --wait || systemctl is-active multi-user.target").Err()
		}
	}
	return fmt.Errorf("%s has no systemd", h.Name)
}

// Run runs a script as root, with `bash -e`.
func (h *Host) Run(script string) Result { return h.RunAs("root", script) }

// RunAs runs a script with `bash -e`, as a user and in that user's home directory.
func (h *Host) RunAs(user, script string) Result {
	ctx, cancel := context.WithTimeout(context.Background(), scriptTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--target", h.systemd, "--mount", "--pid", "--uts", "--ipc", "--net", "--cgroup",
		"bash", "-c", loginScript, "login", user, "cd; umask 022; "+script)
	var output strings.Builder
	cmd.Stdout, cmd.Stderr, cmd.Env = &output, &output, environment()
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second // a process in the background may keep the output open
	err := startIn(filepath.Join(h.cgroup, "login"), cmd)
	if err == nil {
		err = cmd.Wait()
	}
	code := cmd.ProcessState.ExitCode()
	if code < 0 {
		fmt.Fprintln(&output, errors.Join(err, ctx.Err()))
	}
	return Result{Host: h.Name, Script: script, Output: output.String(), Code: code}
}

// Must runs a script as root and returns its output. It ends the test if the script fails.
func (h *Host) Must(t testing.TB, script string) string {
	t.Helper()
	result := h.Run(script)
	if err := result.Err(); err != nil {
		t.Fatal(err)
	}
	return result.Output
}

// Await repeats a script as root until it succeeds. It ends the test if that takes two minutes.
func (h *Host) Await(t testing.TB, script string) {
	t.Helper()
	if err := Retry(func() error { return h.Run(script).Err() }); err != nil {
		t.Fatal(err)
	}
}

// Reboot shuts the host down and boots it again. The disk is kept, and /run and /tmp are emptied.
func (h *Host) Reboot(t testing.TB) {
	t.Helper()
	h.Shutdown(t)
	h.Boot(t)
}

// Shutdown stops all units of the host and then the host.
func (h *Host) Shutdown(t testing.TB) {
	t.Helper()
	result := h.Run("systemctl --no-block start poweroff.target") // the shutdown may kill the script
	select {
	case <-h.ended:
	case <-time.After(bootTimeout):
		t.Fatalf("%s did not shut down: %s", h.Name, result)
	}
}

// Boot starts a host after [Host.Shutdown], and returns when it has started all enabled units.
func (h *Host) Boot(t testing.TB) {
	t.Helper()
	if err := h.boot(); err != nil {
		t.Fatal(err)
	}
}

// Retry repeats try until it succeeds. After two minutes it returns the last error.
func Retry(try func() error) error { return retry(awaitTimeout, try) }

func retry(timeout time.Duration, try func() error) error {
	deadline := time.Now().Add(timeout)
	for {
		err := try()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(retryInterval)
	}
}
