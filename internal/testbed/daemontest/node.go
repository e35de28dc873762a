package daemontest

import (
	"os/exec"
	"testing"
	"time"
)

// Node drives one gatesync node: it runs commands, and starts and ends the daemon.
// It has no state. The caller keeps the Process of the daemon, or nil while none runs.
// Only Ask may be called from other goroutines than the one of the test.
type Node struct {
	T       testing.TB
	Name    string
	DataDir string
	LogFile string // receives the output of the daemon
	// Command prepares a process of the program on the node's host.
	Command func(args ...string) *exec.Cmd
}

func (n Node) command(verb string, args []string) *exec.Cmd {
	return n.Command(append([]string{verb, "--data-dir", n.DataDir}, args...)...)
}

// Ask runs a command with the node's data directory. The results are those of Run.
func (n Node) Ask(verb string, args ...string) (stdout, stderr string, code int) {
	cmd := n.command(verb, args)
	cmd.Env = append(cmd.Environ(), "COLUMNS=10000") // tests search the sentences of `status`
	return Run(cmd)
}

// Must runs a command like Ask and returns its standard output. It fails the test if the command fails.
func (n Node) Must(verb string, args ...string) string {
	n.T.Helper()
	stdout, stderr, code := n.Ask(verb, args...)
	if code != 0 {
		n.T.Fatalf("%s: gatesync %s %q: exit code %d\n%s%s", n.Name, verb, args, code, stdout, stderr)
	}
	return stdout
}

// Launch starts the daemon and does not wait for it. It fails the test unless running is nil.
func (n Node) Launch(running *Process, flags ...string) *Process {
	n.T.Helper()
	if running != nil {
		n.T.Fatalf("%s runs already", n.Name)
	}
	return Start(n.T, n.command("run", flags), n.LogFile)
}

// Await waits until the launched daemon passes check. It fails the test at once if the daemon ends.
func (n Node) Await(daemon *Process, p Poller, timeout time.Duration, check func() error) {
	n.T.Helper()
	p.Eventually(n.T, timeout, n.Name+" answers", func() error {
		if state := n.launched(daemon).State(); state != nil {
			n.T.Fatalf("%s ended at its start: %v\n%s", n.Name, state, Tail(n.LogFile, 20))
		}
		return check()
	})
}

// Kill ends the daemon with SIGKILL.
func (n Node) Kill(daemon *Process) {
	n.T.Helper()
	n.launched(daemon).Kill()
}

// Term ends the daemon with SIGTERM, and returns how long that took and the exit code.
// After the timeout it aborts the daemon and marks the test as failed.
func (n Node) Term(daemon *Process, timeout time.Duration) (took time.Duration, code int) {
	n.T.Helper()
	start := time.Now()
	if !n.launched(daemon).Stop(timeout) {
		daemon.Abort()
		n.T.Errorf("%s did not end within %v of SIGTERM\n%s", n.Name, timeout, Tail(n.LogFile, 200))
	}
	return time.Since(start), daemon.State().ExitCode()
}

func (n Node) launched(daemon *Process) *Process {
	n.T.Helper()
	if daemon == nil {
		n.T.Fatalf("%s does not run", n.Name)
	}
	return daemon
}
