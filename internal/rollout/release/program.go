package release

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/quote"
	"github.com/gatesync/gatesync/internal/base/redact"
	"github.com/gatesync/gatesync/internal/host/sandbox"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/rollout/planner"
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
	// TimedOut is true if a check has reached its time limit.
	TimedOut bool `json:"timed_out,omitempty"`
	// RefusesRunning is true if a check also refuses the files that the gateway is running.
	RefusesRunning bool `json:"refuses_running,omitempty"`
}

// maxOutput is how much of a program's output is kept.
const maxOutput = 4 << 10

// program is a command of the settings.
type program struct {
	words []string
	dir   string // replaces config.CopyDir
	limit time.Duration
	start starter
}

// starter runs a command line, as sandbox.Run does.
type starter func(ctx context.Context, args []string, output *tail) (sandbox.Result, error)

// errNotRun means that a program could not be started, so there is no verdict.
var errNotRun = errors.New("cannot be run")

// run runs a program to its end. The error wraps errNotRun if it could not begin. All
// processes that it has left in its group end with it if its time is over.
func (p program) run(ctx context.Context) (Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, p.limit)
	defer cancel()
	words := config.CommandArgs(p.words, p.dir)
	var out tail
	o := Outcome{At: time.Now()}
	result, err := p.start(ctx, words, &out)
	o.Seconds, o.Output = time.Since(o.At).Seconds(), out.String()
	switch {
	case err == nil && result.Exit == "":
		o.OK = true
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		o.Why, o.TimedOut = fmt.Sprintf("%s did not end within %s", words[0], p.limit), true
	case err == nil:
		o.Why = fmt.Sprintf("%s: %s", words[0], result.Exit)
	default:
		o.Why = fmt.Sprintf("%s %v: %v", words[0], errNotRun, err)
		return o, fmt.Errorf("%s %w: %w", words[0], errNotRun, err)
	}
	return o, nil
}

// tail is a writer that keeps only the last bytes. A starter makes one write at a time, and none after it has returned.
type tail struct {
	buf []byte
}

func (t *tail) Write(b []byte) (int, error) {
	t.buf = append(t.buf, b...)
	if more := len(t.buf) - maxOutput; more > 0 {
		t.buf = append(t.buf[:0], t.buf[more:]...)
	}
	return len(b), nil
}

func (t *tail) reset() {
	t.buf = nil
}

// String returns the text with line breaks and without other control characters.
func (t *tail) String() string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' && r != '\t' || r == 0x7f {
			return -1
		}
		return r
	}, strings.ToValidUTF8(redact.Passwords(string(t.buf)), "\uFFFD")))
}

// splitOutput returns the error lines of a gateway's test, each once, and the other lines without the sandbox's warnings.
func splitOutput(output string) (errs, others []string) {
	for printed := range strings.SplitSeq(output, "\n") {
		switch line, is := kinds.ReadLine(printed); is {
		case kind.ErrorLine:
			errs = lists.AppendNew(errs, line)
		case kind.OtherLine:
			others = append(others, line)
		}
	}
	return errs, others
}

// errorsFirst returns the output of a check in the order of splitOutput.
func errorsFirst(output string) string {
	errs, others := splitOutput(output)
	return strings.Join(append(errs, others...), "\n")
}

// refusal returns why a check has failed, in one line that begins with the gateway's error if there is one.
func (o Outcome) refusal() string {
	if errs, _ := splitOutput(o.Output); len(errs) > 0 {
		return quote.Text{Output: strings.Join(errs[:min(len(errs), planner.MaxReasonLines)], "; ")}.String()
	}
	return planner.Run{Why: o.Why, Output: o.Output}.Text()
}
