package daemontest

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// dumpTimeout is how long a Go program may take to print its goroutines.
const dumpTimeout = 10 * time.Second

// Process is one run of a daemon. Its methods may be called from any goroutine.
type Process struct {
	cmd    *exec.Cmd
	exited chan struct{}
}

// Start starts cmd and appends its output to logFile. The caller ends the process.
// If the test binary dies first, the kernel kills the process.
func Start(t testing.TB, cmd *exec.Cmd, logFile string) *Process {
	t.Helper()
	out, err := os.OpenFile(logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	p := &Process{cmd: cmd, exited: make(chan struct{})}
	started := make(chan error)
	go p.run(started)
	if err := <-started; err != nil {
		t.Fatalf("start %s: %v", cmd, err)
	}
	return p
}

// run starts the process and waits for it. It reserves its thread, because Pdeathsig fires when the
// parent thread ends, and a goroutine that enters a namespace ends the thread that it ran on.
func (p *Process) run(started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer close(p.exited)
	err := p.cmd.Start()
	started <- err
	if err == nil {
		_ = p.cmd.Wait() // State has the result
	}
}

// Pid returns the id of the process.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Signal sends a signal. It fails if the process has ended.
func (p *Process) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Exited returns a channel that is closed when the process has ended.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// State returns how the process ended, or nil while it runs.
func (p *Process) State() *os.ProcessState {
	select {
	case <-p.exited:
		return p.cmd.ProcessState
	default:
		return nil
	}
}

// Stop sends SIGTERM and reports whether the process ended within the timeout.
func (p *Process) Stop(timeout time.Duration) bool { return p.endWith(syscall.SIGTERM, timeout) }

// Abort ends a process that hangs. A Go program first prints its goroutines to its log.
func (p *Process) Abort() {
	if !p.endWith(syscall.SIGQUIT, dumpTimeout) {
		p.Kill()
	}
}

// Kill sends SIGKILL and waits until the process has ended.
func (p *Process) Kill() {
	_ = p.Signal(syscall.SIGKILL) // it may have ended already
	<-p.exited
}

func (p *Process) endWith(s os.Signal, timeout time.Duration) bool {
	_ = p.Signal(s) // it may have ended already
	select {
	case <-p.exited:
		return true
	case <-time.After(timeout):
		return false
	}
}

// Run runs a command to its end. The exit code is -1 if a signal ended the command,
// or if the command could not be run. In the second case, stderr is the reason.
func Run(cmd *exec.Cmd) (stdout, stderr string, code int) {
	var out, errOut strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errOut
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
		return out.String(), err.Error(), -1
	}
	return out.String(), errOut.String(), cmd.ProcessState.ExitCode()
}

// Tail returns the last lines of a log file, or the reason why it cannot be read.
func Tail(logFile string, lines int) string {
	text, err := os.ReadFile(logFile)
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}
