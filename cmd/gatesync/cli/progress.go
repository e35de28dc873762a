package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/base/work"
	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// progress shows how far a command is in each tree, how fast it goes and how long it will
// take. It draws bars on a terminal, and otherwise prints a line every few seconds, as text
// or as JSON. It is safe for concurrent use.
type progress struct {
	mu    sync.Mutex
	w     io.Writer
	what  string
	json  bool
	pool  *mpb.Progress // nil when it prints lines
	trees map[string]*treeProgress
	now   func() time.Time
}

type treeProgress struct {
	bar  *mpb.Bar
	line time.Time // when the last line was printed

	mu    sync.Mutex // the goroutine of the bars reads, too
	meter work.Meter
	what  string
	wire  int64
}

// jsonProgress is a line of progress.
type jsonProgress struct {
	work.Status
	Wire int64 `json:"wire_sent,omitempty"` // by a push
}

func (t *treeProgress) status(now time.Time) jsonProgress {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := jsonProgress{t.meter.Status(now), t.wire}
	s.What = t.what
	return s
}

// sent returns the bytes that a push has transferred, which may be fewer than the content.
func (s jsonProgress) sent() string {
	if s.Wire == 0 {
		return ""
	}
	return ", " + text.Size(s.Wire) + " on the wire"
}

// lineInterval is the time between two lines about a tree. It keeps the logs of pipelines
// short.
const lineInterval = 3 * time.Second

// newProgress shows the progress of a command on standard error.
func (a *app) newProgress(what string) *progress { return newProgress(a.Stderr, what, a.json) }

func newProgress(w io.Writer, what string, asJSON bool) *progress {
	p := &progress{w: w, what: what, json: asJSON, trees: map[string]*treeProgress{}, now: time.Now}
	if isTerminal(w) && !asJSON {
		p.pool = mpb.New(mpb.WithOutput(unescaped(w)), mpb.WithWidth(40))
	}
	return p
}

// show displays the latest figures of a tree.
func (p *progress) show(x *pb.Progress) {
	p.set(p.what, x.GetTree(), work.Amount{Items: x.GetDone(), Bytes: x.GetBytesDone()}, work.Amount{Items: x.GetTotal(), Bytes: x.GetBytesTotal()}, 0)
}

// phases names the work of each phase of a push.
var phases = map[string]string{"look": "compare files", "send": "send content", "apply": "put files in place"}

// showPush displays the latest figures of a push.
func (p *progress) showPush(x target.Progress) {
	p.set(phases[x.Phase], x.Tree,
		work.Amount{Items: uint64(x.Done), Bytes: uint64(x.Bytes)}, work.Amount{Items: uint64(x.Total), Bytes: uint64(x.Of)}, x.Wire)
}

// set displays the latest figures of one kind of work in a tree. A new kind restarts the meter.
func (p *progress) set(what, tree string, done, total work.Amount, wire int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	t, ok := p.trees[tree]
	if !ok {
		t = &treeProgress{line: now}
		p.trees[tree] = t
	}
	t.mu.Lock()
	begins := t.what != what
	if begins {
		t.what = what
		t.meter.Begin(now)
	}
	t.meter.Set(now, done, total)
	t.wire = wire
	t.mu.Unlock()
	if p.pool == nil {
		p.line(tree, t, now)
		return
	}
	if begins {
		t.end()
		t.bar = p.pool.AddBar(0, // a bar that starts with a total keeps it, and end would wait for that
			mpb.PrependDecorators(decor.Name(escapeControls(overview.Task(work.Status{What: what, Tree: tree}))+" ", decor.WCSyncSpaceR)),
			mpb.AppendDecorators(decor.Any(func(decor.Statistics) string {
				s := t.status(time.Now())
				return overview.Progress(s.Status) + s.sent()
			})))
	}
	t.bar.SetTotal(100, false)
	t.bar.SetCurrent(int64(100 * overview.Share(work.Status{Done: done, Total: total})))
}

func (p *progress) line(tree string, t *treeProgress, now time.Time) {
	if now.Sub(t.line) < lineInterval {
		return
	}
	t.line = now
	s := t.status(now)
	s.Tree = tree
	if p.json {
		_ = json.NewEncoder(p.w).Encode(s) // progress is optional
		return
	}
	fmt.Fprintln(p.w, overview.Job(s.Status)+s.sent())
}

// end completes the bar.
func (t *treeProgress) end() {
	if t.bar != nil {
		t.bar.SetTotal(-1, true)
	}
}

// end completes the bars, and restores the terminal.
func (p *progress) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.trees {
		t.end()
	}
	if p.pool != nil {
		p.pool.Wait()
	}
}

// printProgress prints a line about a wait, unless that equals the last such line. One goroutine calls it at a time.
func (a *app) printProgress(line string) {
	if line != a.lastProgress {
		fmt.Fprintln(a.textErr(), line)
	}
	a.lastProgress = line
}

// syncProgress returns a function that shows the sync that will end last, and reports whether that has advanced.
// On a terminal it redraws one line, which a call without members clears.
func (a *app) syncProgress() func(...status.MemberStatus) bool {
	shown, done := "", work.Amount{}
	return func(members ...status.MemberStatus) bool {
		line, slowest := "", work.Status{}
		for _, m := range members {
			for _, job := range m.Work {
				if m.Alive && (job.What == content.Fetching || job.What == trees.CatchingUp) && job.SecondsLeft >= slowest.SecondsLeft {
					line, slowest = text.Printable(m.Name+": "+overview.Job(job)), job
				}
			}
		}
		advanced := line != "" && slowest.Done != done
		switch redraws := isTerminal(a.Stderr); {
		case redraws && line != shown:
			fmt.Fprintf(unescaped(a.Stderr), "\x1b[K\x1b[?7l%.*s\x1b[?7h\r", screenWidth-1, line) // a narrow terminal must not wrap it
		case !redraws && advanced:
			a.printProgress(line)
		}
		if shown = line; advanced {
			done = slowest.Done
		}
		return advanced
	}
}
