package release

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/config"
)

// Outcome is the result of the last run of a program.
type Outcome struct {
	OK bool `json:"ok"`
	// Why is a short reason for the failure. Output is the end of the program's output.
	Why     string    `json:"why,omitempty"`
	Output  string    `json:"output,omitempty"`
	At      time.Time `json:"at"`
	Seconds float64   `json:"seconds"`
	// Revision is the newest one that the files were of.
	Revision uint64 `json:"revision,omitempty"`
}

// maxReasonLines is how many lines of the output are shown as the reason.
const maxReasonLines = 5

// text returns why a program failed, in one line.
func (o Outcome) text() string {
	lines := strings.Split(strings.TrimSpace(o.Output), "\n")
	if lines[0] == "" {
		return o.Why
	}
	return o.Why + ": " + strings.Join(lines[max(0, len(lines)-maxReasonLines):], "; ")
}

const (
	// maxOutput is how much of a program's output is kept.
	maxOutput = 4 << 10
	// pipeTimeout is how long the output of a program may stay open after its end, because
	// a daemon that it has started has inherited it.
	pipeTimeout = 500 * time.Millisecond
)

// program is a command of the settings.
type program struct {
	words []string
	dir   string // replaces config.CopyDir, and is the working directory
	limit time.Duration
}

// errNotRun means that a program could not be started, so there is no verdict.
var errNotRun = errors.New("cannot be run")

// run runs a program to its end. The error wraps errNotRun if it could not begin. All
// processes that it has left in its group end with it if its time is over.
func (p program) run(ctx context.Context) (Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, p.limit)
	defer cancel()
	words := config.CommandArgs(p.words, p.dir)
	var out tail
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = p.dir, &out, &out, pipeTimeout
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	o := Outcome{At: time.Now()}
	err := cmd.Run()
	o.Seconds, o.Output = time.Since(o.At).Seconds(), out.String()
	var exit *exec.ExitError
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay) && ctx.Err() == nil:
		o.OK = true
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		o.Why = fmt.Sprintf("%s did not end within %s", words[0], p.limit)
	case errors.As(err, &exit):
		o.Why = fmt.Sprintf("%s: %s", words[0], exit)
	default:
		o.Why = fmt.Sprintf("%s %v: %v", words[0], errNotRun, err)
		return o, fmt.Errorf("%s %w: %w", words[0], errNotRun, err)
	}
	return o, nil
}

// tail is a writer that keeps only the last bytes.
type tail struct {
	mu  sync.Mutex
	buf []byte
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, b...)
	if more := len(t.buf) - maxOutput; more > 0 {
		t.buf = append(t.buf[:0], t.buf[more:]...)
	}
	return len(b), nil
}

// String returns the text with line breaks and without other control characters.
func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' && r != '\t' || r == 0x7f {
			return -1
		}
		return r
	}, strings.ToValidUTF8(string(t.buf), "\uFFFD")))
}
