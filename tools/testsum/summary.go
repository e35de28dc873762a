package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// event is one line of `go test -json`.
type event struct {
	Action     string
	Package    string
	ImportPath string
	Test       string
	Output     string
	Elapsed    float64
}

// test identifies a test or a subtest. The name is empty for the package itself.
type test struct{ pkg, name string }

// result is how a test ended, and what it said about it.
type result struct {
	action string // "pass", "fail" or "skip"
	said   string
	took   float64 // seconds
}

// slow is how many seconds a test may take without being named.
const slow = 30

// usual matches what every package prints. The rest, such as a table of results, is shown.
var usual = regexp.MustCompile(`(?m)^(PASS|FAIL|ok  |\?   |coverage:|exit status).*\n`)

// summary is what the runs read so far say.
type summary struct {
	results map[test]result
	order   []test // as they ended first
	broken  int    // packages that failed without a failed test: they did not build, or the process died
}

// counts counts tests, subtests included, and broken packages.
type counts struct{ passed, failed, skipped, broken int }

func newSummary() *summary { return &summary{results: map[test]result{}} }

// read adds the events of r, until its end. It prints packages and failures to w as they end.
func (s *summary) read(r io.Reader, w io.Writer) error {
	output := map[test]*strings.Builder{} // of tests and packages that have not ended yet
	failedIn := map[string]bool{}         // packages with a failed test
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			fmt.Fprintln(w, lines.Text()) // a message of the go command
			continue
		}
		if e.Package == "" {
			e.Package = e.ImportPath
		}
		of := test{e.Package, e.Test}
		switch e.Action {
		case "output", "build-output":
			if output[of] == nil {
				output[of] = &strings.Builder{}
			}
			output[of].WriteString(e.Output)
		case "pass", "fail", "skip", "build-fail":
			printed := ""
			if o := output[of]; o != nil {
				printed = o.String()
				delete(output, of)
			}
			if e.Test == "" {
				s.endPackage(w, e, printed, failedIn[e.Package])
				continue
			}
			s.endTest(of, e, printed)
			if e.Action == "fail" {
				failedIn[e.Package] = true
				fmt.Fprintf(w, "---- %s %s\n%s", of.pkg, of.name, printed)
			}
		}
	}
	for of, o := range output { // the process died before they ended
		fmt.Fprintf(w, "---- %s %s did not end\n%s", of.pkg, of.name, o)
	}
	return lines.Err()
}

func (s *summary) endPackage(w io.Writer, e event, printed string, testFailed bool) {
	switch {
	case e.Action == "build-fail":
		fmt.Fprint(w, printed)
		return
	case e.Action == "skip": // it has no tests
		return
	case e.Action == "fail" && !testFailed:
		s.broken++
		fmt.Fprint(w, printed)
	default:
		fmt.Fprint(w, usual.ReplaceAllString(printed, ""))
	}
	fmt.Fprintf(w, "%-4s %s (%.1f s)\n", e.Action, e.Package, e.Elapsed)
}

// endTest keeps the result that says most: a failure, else a success, else a skip.
func (s *summary) endTest(of test, e event, printed string) {
	before, known := s.results[of]
	if !known {
		s.order = append(s.order, of)
	}
	if !known || before.action == "skip" || e.Action == "fail" {
		s.results[of] = result{e.Action, messages(printed), e.Elapsed}
	}
}

// print prints the slow, the skipped and the failed tests, and the counts as the last line.
func (s *summary) print(w io.Writer) counts {
	n := counts{broken: s.broken}
	for _, of := range s.order {
		if took := s.results[of].took; took >= slow && !strings.Contains(of.name, "/") {
			fmt.Fprintf(w, "SLOW %s %s: %.0f s\n", of.pkg, of.name, took)
		}
	}
	for _, of := range s.order {
		switch r := s.results[of]; r.action {
		case "pass":
			n.passed++
		case "skip":
			n.skipped++
			fmt.Fprintf(w, "SKIPPED %s %s: %s\n", of.pkg, of.name, firstMessage(r.said))
		}
	}
	for _, of := range s.order {
		if r := s.results[of]; r.action == "fail" {
			n.failed++
			fmt.Fprintf(w, "FAILED %s %s\n%s", of.pkg, of.name, r.said)
		}
	}
	if n.broken > 0 {
		fmt.Fprintf(w, "%d packages did not build or died\n", n.broken)
	}
	fmt.Fprintf(w, "%d passed, %d failed, %d skipped\n", n.passed, n.failed, n.skipped)
	return n
}

// lastLines is how much of the end of a long message is repeated. A program that a test
// has run mostly names the cause there.
const lastLines = 8

// messages returns the first line and the last lines of each message of a test. Dumps, whose
// first line begins with ----, are left out, because the whole output is printed above.
func messages(printed string) string {
	var b strings.Builder
	for _, m := range wholeMessage.FindAllStringSubmatch(printed, -1) {
		first, rest := m[1], slices.Collect(strings.Lines(m[2]))
		if strings.HasPrefix(firstMessage(first), "----") {
			continue
		}
		b.WriteString(first)
		if len(rest) > lastLines {
			rest = append([]string{"        …\n"}, rest[len(rest)-lastLines:]...)
		}
		b.WriteString(strings.Join(rest, ""))
	}
	return b.String()
}

// firstMessage returns the text of the first message, without its position.
func firstMessage(said string) string {
	if m := message.FindStringSubmatch(said); m != nil {
		return strings.TrimSpace(m[1])
	}
	return "no reason given"
}

// Package testing indents the first line of a message by four spaces, and the others by eight.
var (
	message      = regexp.MustCompile(`^ +\S+\.go:\d+: (.*)`)
	wholeMessage = regexp.MustCompile(`(?m)^( +\S+\.go:\d+: .*\n)((?: {8}.*\n)*)`)
)
