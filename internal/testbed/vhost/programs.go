package vhost

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/platform"
)

// Install makes a function the program of that name, in any directory. It returns its exit code.
func (m *Machine) Install(name string, program func(*Job) int) {
	m.w.change(func() { m.programs[name] = program })
}

// Job is one run of an installed program. Every signal ends it.
type Job struct {
	platform.Program
	m      *Machine
	ctx    context.Context
	cancel context.CancelFunc
	signal atomic.Int32
	ended  chan struct{}
	status syscall.WaitStatus
}

// Start implements platform.Processes.
func (t *Task) Start(p platform.Program) (platform.Process, error) {
	t.m.w.mu.Lock()
	program := t.m.programs[filepath.Base(p.Args[0])]
	t.m.w.mu.Unlock()
	if program == nil {
		return nil, &exec.Error{Name: p.Args[0], Err: exec.ErrNotFound}
	}
	if p.Output == nil {
		p.Output = io.Discard
	}
	j := &Job{Program: p, m: t.m, ended: make(chan struct{})}
	j.signal.Store(int32(syscall.SIGKILL)) // if the task dies
	j.ctx, j.cancel = context.WithCancel(t.ctx)
	go func() {
		defer close(j.ended)
		defer j.cancel()
		if j.Sleep(0) {
			j.status = syscall.WaitStatus(program(j) << 8)
		}
		if j.ctx.Err() != nil {
			j.status = syscall.WaitStatus(j.signal.Load())
		}
	}()
	return j, nil
}

// Context carries the Host, and ends with a signal.
func (j *Job) Context() context.Context { return j.ctx }

// Sleep takes time, and reports whether the job may go on.
func (j *Job) Sleep(d time.Duration) bool { return j.m.Sleep(j.ctx, d) }

// Sleep takes time, and then waits while the machine is frozen. It returns false if ctx has ended.
func (m *Machine) Sleep(ctx context.Context, d time.Duration) bool {
	for err := await.For(ctx, d); err == nil; err = ctx.Err() {
		changed := m.w.changed.Next()
		if m.Runs() {
			break
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
	return ctx.Err() == nil
}

// Path returns the file that the job finds at an absolute path.
func (j *Job) Path(path string) string {
	for at, shown := range j.Mounts {
		if path == at || strings.HasPrefix(path, at+"/") {
			return shown + path[len(at):]
		}
	}
	return path
}

// Signal implements platform.Process.
func (j *Job) Signal(s os.Signal) error {
	select {
	case <-j.ended:
		return os.ErrProcessDone
	default:
	}
	if number, _ := s.(syscall.Signal); number != 0 {
		j.signal.Store(int32(number))
		j.cancel()
	}
	return nil
}

// Wait implements platform.Process.
func (j *Job) Wait() (syscall.WaitStatus, error) {
	<-j.ended
	return j.status, nil
}

type subscription struct {
	to      chan<- os.Signal
	signals []os.Signal
}

// Notify implements platform.Processes.
func (t *Task) Notify(c chan<- os.Signal, signals ...os.Signal) (stop func()) {
	s := &subscription{c, signals}
	t.m.w.change(func() { t.signals[s] = struct{}{} })
	return func() { t.m.w.change(func() { delete(t.signals, s) }) }
}

// Signal sends a signal to the task. It is ignored unless the task has asked for it.
func (t *Task) Signal(signal os.Signal) { t.m.w.change(func() { t.deliver(signal) }) }

func (m *Machine) signalAll(signal os.Signal) {
	m.w.change(func() {
		for t := range m.tasks {
			t.deliver(signal)
		}
	})
}

func (t *Task) deliver(signal os.Signal) {
	for s := range t.signals {
		if slices.Contains(s.signals, signal) {
			select {
			case s.to <- signal:
			default: // as in package signal
			}
		}
	}
}
