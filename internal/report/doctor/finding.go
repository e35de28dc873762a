package doctor

import (
	"fmt"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/remedy"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/status"
)

// Severity says how much a finding matters.
type Severity string

const (
	// Problem means that something does not work, or that content is in danger.
	Problem Severity = "problem"
	// Warning means that something works now and will cause trouble.
	Warning Severity = "warning"
	// Note is a fact that needs no action.
	Note Severity = "note"
)

// Finding is one result of a check.
type Finding struct {
	// Code is that of the same finding in `status --json`, or else a code for the whole check.
	Code     status.Code `json:"code"`
	Severity Severity    `json:"severity"`
	Check    string      `json:"check"`
	Subject  string      `json:"subject,omitempty"` // the tree, member or mount that it is about
	What     string      `json:"what"`
	Remedy   string      `json:"remedy,omitempty"`

	// first is the command with whose sentence Remedy begins. Only the findings of the diagnosis have it.
	first remedy.Remedy
}

// CommandOnNode returns the command with which Remedy begins, if it must run on a node that Remedy names.
// Otherwise both results are empty.
func (f Finding) CommandOnNode() (command, node string) {
	if f.first.Place != remedy.Named || f.first.Command == "" {
		return "", ""
	}
	return f.first.Command, f.first.Node
}

// Check is a group of findings about one thing.
type Check struct {
	Name     string    `json:"name"`
	Findings []Finding `json:"findings"` // empty when all is well
}

// Examine runs all checks.
func Examine(f Facts) []Check {
	checks := []struct {
		name string
		code status.Code
		ask  func(*checkBuilder, Facts)
	}{
		{"data directory", "doctor-data-directory", checkData},
		{"limits", "doctor-limits", checkLimits},
		{"identity", "doctor-identity", checkIdentity},
		{"members", "doctor-members", checkMembers},
		{"quorum", "doctor-quorum", checkQuorum},
		{"trees", "doctor-trees", checkTrees},
		{"mounts", "doctor-mounts", checkMounts},
		{"file operations", "doctor-file-operations", checkTrials},
		{"shared directories", "doctor-shared-directories", checkShared},
		{"share", "doctor-share", checkShare},
	}
	out := make([]Check, 0, len(checks))
	for _, c := range checks {
		s := &checkBuilder{check: c.name, code: c.code, data: f.Data}
		c.ask(s, f)
		out = append(out, Check{Name: c.name, Findings: append([]Finding{}, s.findings...)})
	}
	return out
}

// Count counts the findings of one severity.
func Count(checks []Check, of Severity) (n int) {
	return lists.Sum(checks, func(c Check) int { return lists.Count(c.Findings, func(f Finding) bool { return f.Severity == of }) })
}

// checkBuilder collects the findings of one check.
type checkBuilder struct {
	check    string
	code     status.Code // of findings that only the doctor has
	data     Data
	findings []Finding
}

func (s *checkBuilder) add(sev Severity, subject, remedy, format string, args ...any) {
	what := fmt.Sprintf(format, args...)
	s.findings = append(s.findings, Finding{Code: s.code, Severity: sev, Check: s.check, Subject: subject, What: what, Remedy: remedy})
}

// found adds a finding of the diagnosis, which `gatesync status` prints in the same words.
func (s *checkBuilder) found(subject string, f status.Finding) {
	f = withoutSelf(diagnosis.Localize(f, s.data.Path), s.data.Path)
	if f.Command == diagnosis.StartDaemon && f.On == "" {
		f.Command = s.data.Start
	}
	x := convert(f, subject)
	x.Check = s.check
	s.findings = append(s.findings, x)
}

// as gives the last finding the code under which the daemon reports the same fact.
func (s *checkBuilder) as(code status.Code) { s.findings[len(s.findings)-1].Code = code }

func (s *checkBuilder) problem(subject, remedy, format string, args ...any) {
	s.add(Problem, subject, remedy, format, args...)
}

func (s *checkBuilder) warn(subject, remedy, format string, args ...any) {
	s.add(Warning, subject, remedy, format, args...)
}

func (s *checkBuilder) note(subject, format string, args ...any) {
	s.add(Note, subject, "", format, args...)
}
