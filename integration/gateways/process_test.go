package gateways

import (
	"fmt"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

// patience ends a wait that would otherwise hang. On a busy machine, Synapse needs over a minute to start.
const patience = 5 * time.Minute

// process is a program that the test has started. One goroutine at a time may use it.
type process struct {
	t         testing.TB
	name, log string // log is the file with the output
	dir       string
	line      []string

	*daemontest.Process // the latest run
}

// launch starts a program that ends with the test at the latest.
func launch(t testing.TB, name, log, dir string, line ...string) *process {
	t.Helper()
	p := &process{t: t, name: name, log: log, dir: dir, line: line}
	p.start()
	t.Cleanup(func() {
		p.stop()
		if t.Failed() {
			t.Logf("---- the end of %s's output\n%s", name, p.tail(15))
		}
	})
	return p
}

// start starts the program, for the first time or again.
func (p *process) start() {
	p.t.Helper()
	cmd := exec.Command(p.line[0], p.line[1:]...)
	cmd.Dir = p.dir
	p.Process = daemontest.Start(p.t, cmd, p.log)
}

// stop asks the program to end and waits for it. A program that has ended already is left alone.
// HAProxy loses a signal that arrives while it starts, so it is asked more than once.
func (p *process) stop() {
	for range 4 {
		if p.Stop(5 * time.Second) {
			return
		}
	}
	p.t.Errorf("%s did not end within 20 s of SIGTERM", p.name)
	p.Kill()
}

func (p *process) signal(s syscall.Signal) { _ = p.Signal(s) }

// tail returns the last lines of the output.
func (p *process) tail(lines int) string { return daemontest.Tail(p.log, lines) }

// eventually calls ask until it returns nil, and returns how long that took. It fails the test
// with the last error once the limit has passed.
func eventually(t testing.TB, limit time.Duration, what string, ask func() error) time.Duration {
	t.Helper()
	return poller().Eventually(t, limit, what, ask)
}

func poller() daemontest.Poller { return daemontest.Poller{MaxInterval: 20 * time.Millisecond} }

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
