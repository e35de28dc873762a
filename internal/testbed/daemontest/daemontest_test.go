package daemontest

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestStopAndKill(t *testing.T) {
	logFile := filepath.Join(t.TempDir(), "log")
	start := func(script, lastLine string) *Process {
		p := Start(t, exec.Command("sh", "-c", script+"; echo "+lastLine+" >&2; exec sleep 600"), logFile)
		t.Cleanup(p.Kill)
		Poller{MaxInterval: 20 * time.Millisecond}.Eventually(t, time.Minute, "the script runs", func() error {
			if got := Tail(logFile, 1); got != lastLine {
				return errors.New(got)
			}
			return nil
		})
		return p
	}
	if p := start("echo one", "two"); !p.Stop(time.Minute) || p.State().String() != "signal: terminated" {
		t.Errorf("after Stop: %v", p.State())
	}
	p := start("trap '' TERM", "three")
	if p.Stop(50*time.Millisecond) || p.State() != nil {
		t.Errorf("a process that ignores SIGTERM has ended: %v", p.State())
	}
	if p.Kill(); p.State().String() != "signal: killed" {
		t.Errorf("after Kill: %v", p.State())
	}
	if got := Tail(logFile, 10); got != "one\ntwo\nthree" {
		t.Errorf("the log of both runs is %q", got)
	}
}

func TestRun(t *testing.T) {
	stdout, stderr, code := Run(exec.Command("sh", "-c", "echo out; echo err >&2; exit 3"))
	if stdout != "out\n" || stderr != "err\n" || code != 3 {
		t.Errorf("got %q, %q, exit code %d", stdout, stderr, code)
	}
	_, stderr, code = Run(exec.Command(filepath.Join(t.TempDir(), "missing")))
	if code != -1 || !strings.Contains(stderr, "no such file") {
		t.Errorf("a missing program: %q, exit code %d", stderr, code)
	}
}

func TestPollReturnsTheLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls, notYet := 0, errors.New("not yet")
		err := Poller{MaxInterval: time.Millisecond, IdleFactor: 3}.Poll(t.Context(), 10*time.Second, func() error {
			calls++
			time.Sleep(time.Second)
			return notYet
		})
		if calls != 3 || !errors.Is(err, notYet) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%d calls, want one at 0, 4 and 8 s: %v", calls, err)
		}
	})
}
