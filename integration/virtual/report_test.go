package virtual

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vhost"
)

var wantReport = flag.Bool("report", false, "end with the counts of all runs, and with the digests of their timelines")

// finished has the runs of all tests.
var finished report

type report struct {
	mu      sync.Mutex
	results []result
}

func (r *report) add(run result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results = append(r.results, run)
}

// printCounts prints how often the oracle has used each excuse, and what the runs have cost.
func (r *report) printCounts(out io.Writer) {
	counts := map[string]int{}
	var elapsed time.Duration
	for _, run := range r.results {
		elapsed += run.Elapsed
		for what, n := range run.Counts {
			counts[what] += n
		}
	}

	for _, what := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(out, "%7d × %s\n", counts[what], what)
	}
	fmt.Fprintf(out, "%.0f virtual and %.0f processor seconds\n", elapsed.Seconds(), processorTime().Seconds())
}

// printDigests prints a line for each run. The last line of several runs has a digest of all their timelines.
func (r *report) printDigests(out io.Writer) {
	slices.SortFunc(r.results, func(a, b result) int {
		return cmp.Or(cmp.Compare(len(a.Name), len(b.Name)), strings.Compare(a.Name, b.Name)) // so 9 is before 10
	})

	failed := 0
	all := ""
	for _, run := range r.results {
		verdict := "passed"
		if run.Failed {
			verdict = "FAILED"
			failed++
		}
		all += run.Timeline
		fmt.Fprintf(out, "%s %s: %s, timeline %s\n", run.Name, verdict, run.Course, run.Timeline)
	}

	if len(r.results) > 1 {
		fmt.Fprintf(out, "%d of %d runs have failed, timelines %s\n", failed, len(r.results), digestOf(all))
	}
}

func (r *report) print(out io.Writer) {
	r.printCounts(out)
	if vhost.CanReplay {
		r.printDigests(out)
	}
}

// processorTime returns what this process and its children have used.
func processorTime() (sum time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var used syscall.Rusage
		if syscall.Getrusage(who, &used) == nil {
			sum += time.Duration(used.Utime.Nano() + used.Stime.Nano())
		}
	}
	return sum
}

func TestReportEndsWithADigest(t *testing.T) {
	printed := func(results ...result) string {
		var out strings.Builder
		(&report{results: results}).printDigests(&out)
		return out.String()
	}
	nine := result{Name: "9", Course: "5 turns", Timeline: "aa"}
	ten := result{Name: "10", Course: "6 turns", Timeline: "bb", Failed: true}

	one := "9 passed: 5 turns, timeline aa\n"
	if got := printed(nine); got != one {
		t.Errorf("got %q, want %q", got, one)
	}
	both := one + "10 FAILED: 6 turns, timeline bb\n1 of 2 runs have failed, timelines " + digestOf("aabb") + "\n"
	if got := printed(ten, nine); got != both {
		t.Errorf("got %q, want %q", got, both)
	}
}
