package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/syncer/deploy"
)

// Command is the program of a deployment or a lock. It runs in the process group of this process, so that it
// can use the terminal.
type Command struct {
	Args           []string
	Environ        []string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
}

// CommandError means that a Command has not succeeded.
type CommandError struct {
	Name string
	What string // follows the name: "exited with code 3"
	// ExitCode is the command's, or 128 plus the number of the signal that has ended it.
	ExitCode int
}

func (e *CommandError) Error() string { return text.Path(e.Name) + " " + e.What }

const (
	// idVariable has the id of the deployment in the environment of its programs.
	idVariable = "GATESYNC_DEPLOYMENT"
	// superviseInterval is how often a running command is checked.
	superviseInterval = 100 * time.Millisecond
)

// find returns an error if the program does not exist.
func (c Command) find() error {
	if _, err := exec.LookPath(c.Args[0]); err != nil {
		return fmt.Errorf("cannot run the command: %w", err)
	}
	return nil
}

// run runs the command, which inherits the lock. It stops the command if this process gets a signal, or
// if the deployment is aborted or over its time.
func (c Command) run(ctx context.Context, d Deployment, lock *os.File) error {
	return c.supervised(ctx, supervision{
		marker: idVariable + "=" + d.ID, inherit: []*os.File{lock}, orphaned: syscall.SIGTERM, stopTimeout: deploy.StopTimeout,
		mustStop: func() string {
			switch {
			case time.Now().After(d.Deadline):
				return "it ran longer than --timeout"
			case deploy.Revoked(lock):
				return "the deployment was aborted"
			}
			return ""
		},
	})
}

// supervision says how a command is started and stopped.
type supervision struct {
	marker      string // a variable in the environment of the command and of its children
	inherit     []*os.File
	orphaned    syscall.Signal // for the command, if this process is killed
	mustStop    func() (why string)
	stopTimeout time.Duration // between the first signal and SIGKILL
}

// child is a process of the kernel.
type child struct{ cmd *exec.Cmd }

func (c child) Signal(s os.Signal) error { return c.cmd.Process.Signal(s) }

func (c child) Wait() (syscall.WaitStatus, error) {
	err := c.cmd.Wait()
	if c.cmd.ProcessState == nil {
		return 0, err
	}
	status, _ := c.cmd.ProcessState.Sys().(syscall.WaitStatus)
	return status, nil
}

func (c Command) start(host platform.Host, s supervision) (platform.Process, error) {
	if host.Processes != nil {
		return host.Processes.Start(platform.Program{Args: c.Args, Output: c.Stdout})
	}
	cmd := exec.Command(c.Args[0], c.Args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = c.Stdin, c.Stdout, c.Stderr
	cmd.Env, cmd.ExtraFiles = append(slices.Clone(c.Environ), s.marker), s.inherit
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: s.orphaned}
	cmd.WaitDelay = time.Second // for streams that are no files, which a background program may keep open
	return child{cmd}, cmd.Start()
}

func (c Command) supervised(ctx context.Context, s supervision) error {
	host, signals := platform.From(ctx), make(chan os.Signal, 1)
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		if !signal.Ignored(s) {
			defer host.Notify(signals, s)()
		}
	}

	runtime.LockOSThread() // the kernel sends Pdeathsig when the starting thread ends
	defer runtime.UnlockOSThread()
	process, err := c.start(host, s)
	if err != nil {
		return fmt.Errorf("cannot run the command: %w", err)
	}
	job := job{command: process, supervision: s, exited: make(chan struct{})}
	var status syscall.WaitStatus
	go func() {
		defer close(job.exited)
		status, err = process.Wait()
	}()
	stopWith, stopped := job.supervise(ctx, signals)
	if stopped != "" {
		job.stop(stopWith)
	}

	<-job.exited
	if err != nil {
		return err
	}
	failure := &CommandError{Name: c.Args[0], What: stopped, ExitCode: status.ExitStatus()}
	if status.Signaled() {
		failure.ExitCode = 128 + int(status.Signal())
	}
	switch {
	case stopped != "":
	case status.Signaled():
		failure.What = "was ended by " + unix.SignalName(status.Signal())
		job.stop(syscall.SIGTERM) // its children would continue to write
	case failure.ExitCode != 0:
		failure.What = fmt.Sprintf("exited with code %d", failure.ExitCode)
	case ctx.Err() != nil || len(signals) > 0:
		failure.What = interrupted
	default:
		return nil
	}
	return failure
}

const interrupted = "was interrupted"

// job is a running command with the programs that it has started.
type job struct {
	supervision
	command platform.Process
	exited  chan struct{} // closed when the command has ended
}

// supervise waits until the command has ended or must be stopped. In the second case it returns
// the reason and the signal for the job, which is 0 if the terminal has sent one already.
func (j job) supervise(ctx context.Context, signals <-chan os.Signal) (syscall.Signal, string) {
	tick := time.Tick(superviseInterval)
	for {
		select {
		case <-j.exited:
			return 0, ""
		case s := <-signals:
			sig, _ := s.(syscall.Signal)
			if (sig == syscall.SIGINT || sig == syscall.SIGQUIT) && inForeground() {
				sig = 0
			}
			return sig, interrupted
		case <-tick:
		}
		switch why := j.mustStop(); {
		case len(signals) > 0:
		case ctx.Err() != nil:
			return syscall.SIGTERM, interrupted
		case why != "":
			return syscall.SIGTERM, "was stopped, because " + why
		}
	}
}

// stop sends a signal to the job, and kills the processes that are left after stopTimeout.
func (j job) stop(sig syscall.Signal) {
	tick := time.Tick(superviseInterval / 4)
	j.signal(sig)
	for kill := time.Now().Add(j.stopTimeout); j.signal(0); <-tick {
		if time.Now().After(kill) {
			j.signal(syscall.SIGKILL)
			return
		}
	}
}

// signal sends a signal to the processes of the job, and reports whether there are any. The command gets
// it first, because a shell whose child has ended would run its next line.
func (j job) signal(sig syscall.Signal) bool {
	children := j.children()
	found := !errors.Is(j.command.Signal(sig), os.ErrProcessDone)
	for _, pid := range children {
		found = unix.Kill(pid, sig) == nil || found
	}
	return found
}

// children leaves out programs that have left the session, as servers do.
func (j job) children() (pids []int) {
	command, ok := j.command.(child)
	if !ok {
		return nil
	}
	session, _ := unix.Getsid(0)
	machine := system.Machine{Proc: "/proc"} // without it, only the command gets the signal
	for _, process := range machine.Visible() {
		pid := process.PID
		if pid == command.cmd.Process.Pid {
			continue
		}
		if sid, err := unix.Getsid(pid); err != nil || sid != session {
			continue
		}
		environ, _ := process.Environ() // the process may have ended
		if slices.Contains(environ, j.marker) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// inForeground reports whether the terminal sends its signals to the process group of this process.
func inForeground() bool {
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	defer tty.Close()
	group, err := unix.IoctlGetInt(int(tty.Fd()), unix.TIOCGPGRP)
	return err == nil && group == unix.Getpgrp()
}
