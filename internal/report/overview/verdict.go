package overview

import (
	"fmt"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/status"
)

// Level says how urgent a verdict is.
type Level string

// The levels.
const (
	Well    Level = "well"
	Warning Level = "warning"
	Problem Level = "problem"
)

func levelOf(s diagnosis.Severity) Level {
	switch s {
	case diagnosis.Problem:
		return Problem
	case diagnosis.Warning:
		return Warning
	}
	return Well
}

// Verdict is the most urgent finding, with the command that helps.
type Verdict struct {
	Level   Level
	Title   string
	Text    string
	On      string // the node on which to run Command; "" for the node that says it
	Command string
}

// Judge returns the most urgent of the findings about a status and the caller's own remarks.
// It depends on nothing but its arguments.
func Judge(s status.Status, remarks []Remark, now time.Time) Verdict {
	findings := diagnosis.Condense(s, diagnosis.Diagnose(s, now))
	return verdictOf(s, append(findings, findingsOf(remarks)...))
}

func verdictOf(s status.Status, findings []status.Finding) Verdict {
	f, found := diagnosis.Headline(findings)
	if !found {
		return Verdict{Level: Well, Title: "All is well", Text: wellText(s)}
	}

	title := f.Headline()
	if f.Member == "" { // otherwise it begins with a name
		r, n := utf8.DecodeRuneInString(title)
		title = string(unicode.ToUpper(r)) + title[n:]
	}
	return Verdict{Level: levelOf(f.Severity), Title: title, Text: f.Detail, On: f.On, Command: f.Command}
}

// findingsOf converts the remarks of a caller.
func findingsOf(remarks []Remark) (out []status.Finding) {
	for _, r := range remarks {
		f := status.Finding{Severity: status.Severity(r.Severity), Title: r.Text}
		if r.Subject != "" {
			f.Title = r.Subject + ": " + r.Text
		}
		out = append(out, f)
	}
	return out
}

// wellText says what "well" means now. A member between two runs of resync is silent, so it is not called alive or current.
func wellText(s status.Status) string {
	running := lists.Filter(s.Members, func(m status.MemberStatus) bool { return !m.ResyncOnly })
	behind := lists.Count(running, func(m status.MemberStatus) bool { return m.Applied < s.Revision || m.Loading })
	nodes, revision := Plural(len(running), "node"), Count(s.Revision)
	others := withoutDaemonText(len(s.Members) - len(running))

	switch {
	case behind > 0:
		return fmt.Sprintf("%s, all alive. %s %s catching up with revision %s.%s",
			nodes, Plural(behind, "node"), text.Verb(behind, "is", "are"), revision, others)
	case len(s.Members) == 1:
		return "This node is alone, and has every change up to revision " + revision + "."
	case len(running) == 1:
		return "This node has every change up to revision " + revision + "." + others
	}
	return fmt.Sprintf("%s, all alive, with the same files: revision %s.%s", nodes, revision, others)
}

// withoutDaemonText returns the sentence to append about a number of members that only run resync, or "".
func withoutDaemonText(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" %s %s no daemon, and %s changes when resync runs there.",
		Plural(n, "more node"), text.Verb(n, "has", "have"), text.Verb(n, "gets", "get"))
}
