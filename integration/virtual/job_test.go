package virtual

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vhost"
)

// job is a script, and what a test expects of it.
// A process can replay only one course, so a program that can replay starts itself again for each run.
type job struct {
	name    string // with the schedule, it decides the course
	script  string
	flags   []string // make another process of the same test find this job
	command string   // repeats the job
	judge   func(*testing.T, outcome)
	twice   bool // a replay runs it twice, and compares
}

// result is what remains of one run.
type result struct {
	Name     string
	Failed   bool
	Course   string // of a replay
	Timeline string // its digest
	Counts   map[string]int
	Elapsed  time.Duration
	Dump     string // the script and the timeline of a failed run
}

// showDump logs the dump apart from the reasons of the failure, so that the summary of the tests repeats those.
func (r result) showDump(t *testing.T) {
	t.Helper()
	if r.Dump != "" {
		t.Log(r.Dump)
	}
}

// resultVariable names the file into which a replaying process writes its result.
const resultVariable = "GATESYNC_REPLAY_RESULT"

// inParallel is t.Parallel, except in a replaying process, which sets the random numbers of the whole process.
func inParallel(t *testing.T) {
	if !vhost.Replaying() {
		t.Parallel()
	}
}

// runSchedules runs a subtest for each schedule.
func (j job) runSchedules(t *testing.T) {
	if _, err := parse(j.script); err != nil {
		t.Errorf("%s: %v", j.name, err)
		return
	}

	for i := range *schedules {
		schedule := *firstSchedule + i
		name := j.name
		if schedule != 0 {
			name = fmt.Sprintf("%s@%d", j.name, schedule)
		}

		t.Run(name, func(t *testing.T) {
			inParallel(t)
			if vhost.Replaying() {
				writeResult(t, j.runHere(t))
				return
			}

			r := result{Name: name}
			defer func() { j.finish(t, schedule, r) }()
			if vhost.CanReplay {
				r = j.replay(t, schedule)
			} else {
				r = j.runHere(t)
				r.showDump(t)
			}
		})
	}
}

// finish says how a failed run is repeated, and adds the run to the report.
func (j job) finish(t *testing.T, schedule uint64, r result) {
	r.Failed = t.Failed()
	finished.add(r)

	switch {
	case !r.Failed:
	case vhost.CanReplay:
		t.Logf("again: %s SCHEDULE=%d", j.command, schedule)
	default:
		t.Logf("the ordinary scheduler cannot repeat this run; search for a course that fails: %s SCHEDULES=20", j.command)
	}
}

// runHere runs the script in this process.
func (j job) runHere(t *testing.T) result {
	o := runScript(t, j.script)
	timeline := o.timeline.String()
	name := filepath.Base(t.Name())
	j.judge(t, o)
	if vhost.Disturbed() {
		t.Error("a goroutine was woken from outside the virtual cluster, so this run cannot be repeated")
	}

	r := result{Name: name, Course: vhost.Course(), Timeline: digestOf(timeline), Counts: o.counts, Elapsed: o.elapsed}
	if *keep != "" {
		keepFile(t, j.name+".txt", j.script)
		keepFile(t, name+".log", timeline)
	} else if t.Failed() {
		r.Dump = fmt.Sprintf("---- script:\n%s\ntimeline:\n%s", j.script, timeline)
	}
	return r
}

func digestOf(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

func keepFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(*keep, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(*keep, name), []byte(text), 0o644); err != nil {
		t.Error(err)
	}
}

func (j job) replay(t *testing.T, schedule uint64) result {
	first := j.runInOwnProcess(t, schedule, (*exec.Cmd).Run)
	if !j.twice || t.Failed() {
		return first
	}

	second := j.runInOwnProcess(t, schedule, runUnderStress)
	if first.Course != second.Course || first.Timeline != second.Timeline {
		t.Errorf("the replay is not exact: %s to the timeline %s, but under stress %s to the timeline %s; compare two runs with TRACE=1",
			first.Course, first.Timeline, second.Course, second.Timeline)
	}
	return first
}

// runInOwnProcess starts this program again, for this subtest alone.
func (j job) runInOwnProcess(t *testing.T, schedule uint64, run func(*exec.Cmd) error) result {
	test, name, _ := strings.Cut(t.Name(), "/")
	only := fmt.Sprintf("^%s$/^%s$", test, regexp.QuoteMeta(name))
	resultFile := filepath.Join(t.TempDir(), "result.json")

	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run", only, "-schedule", fmt.Sprint(schedule), "-keep", *keep)
	cmd.Args = append(cmd.Args, j.flags...)
	cmd.Env = append(os.Environ(), vhost.ReplayVariable+"="+name, resultVariable+"="+resultFile, "TZ=UTC")
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := run(cmd); err != nil {
		t.Errorf("%v\n%s", err, output.String())
	} else if os.Getenv(vhost.TraceVariable) != "" {
		fmt.Print(output.String())
	}

	r := result{Name: name, Course: "no end", Timeline: "none"}
	encoded, err := os.ReadFile(resultFile)
	if err == nil {
		err = json.Unmarshal(encoded, &r)
	}
	if err != nil && !t.Failed() { // otherwise the output says why the process has ended early
		t.Error(err)
	}
	r.showDump(t)
	return r
}

func writeResult(t *testing.T, r result) {
	encoded, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(os.Getenv(resultVariable), encoded, 0o600); err != nil {
		t.Error(err)
	}
}
