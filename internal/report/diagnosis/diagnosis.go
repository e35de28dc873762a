package diagnosis

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/remedy"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/node/status"
)

// These types are declared in package status, because they are part of `status --json`.
type (
	// Finding is one thing that needs attention.
	Finding = status.Finding
	// Code names a kind of finding.
	Code = status.Code
	// Severity says how much a finding matters.
	Severity = status.Severity
)

const (
	// Problem means that something does not work, or that content is in danger.
	Problem Severity = "problem"
	// Warning means that something works now and will cause trouble.
	Warning Severity = "warning"
	// Note is a fact that needs no action.
	Note Severity = "note"
)

// RoleRemoved is the role of a node that the other members no longer know.
const RoleRemoved = "removed"

// Diagnose returns what needs attention in a status, the most urgent first. It never returns nil.
func Diagnose(s status.Status, now time.Time) []Finding {
	d := &diagnoser{status: s, now: now, findings: []Finding{}}
	d.node()
	d.refusedSettings()
	for _, t := range s.Trees {
		d.tree(t)
	}
	d.preferRevert()
	d.excuseDrain()
	d.content()
	d.restart()
	d.readiness()
	d.balancers()
	if s.Node.Role != RoleRemoved { // otherwise its view of the others is old
		d.members()
		d.traffic()
	}
	d.cluster()
	d.certificates()
	d.notifications()
	slices.SortStableFunc(d.findings, func(a, b Finding) int { return cmp.Compare(urgency(b.Severity), urgency(a.Severity)) })
	return d.findings
}

// Section is a list of findings for people.
type Section struct {
	Heading, Bullet string
	Findings        []Finding
}

// Sections keeps the notes apart from what needs a person. It leaves the notes about the set-up to `doctor`.
func Sections(findings []Finding) []Section {
	isNews := func(f Finding) bool { return f.Severity == Note && f.Code != TwoVoters && f.Code != ReadyzChecked }
	return lists.Filter([]Section{
		{"Needs attention", "!", lists.Filter(findings, func(f Finding) bool { return f.Severity != Note })},
		{"Notes", "-", lists.Filter(findings, isNews)},
	}, func(s Section) bool { return len(s.Findings) > 0 })
}

func urgency(s Severity) int { return slices.Index([]Severity{Note, Warning, Problem}, s) }

// diagnoser collects the findings about one status.
type diagnoser struct {
	status   status.Status
	now      time.Time
	findings []Finding
}

// add records a finding, and points a gatesync command for this node at its data directory.
func (d *diagnoser) add(f Finding) { d.findings = append(d.findings, Localize(f, d.status.Data.Path)) }

// DefaultDataDir is the data directory that commands use without --data-dir.
const DefaultDataDir = "/var/lib/gatesync"

// Localize makes a finding ready to be printed on the node with this data directory. Its
// command can then be pasted, and its texts cannot command a terminal.
func Localize(f Finding, dataDir string) Finding {
	if f.Command != "" && f.Command != StartDaemon && f.On == "" && dataDir != "" && dataDir != DefaultDataDir {
		f.Command += " --data-dir " + text.Quote(dataDir)
	}
	f.Title = strings.ReplaceAll(text.Lines(f.Title), "\n", " ")
	f.Detail, f.Advice = strings.TrimRight(text.Lines(f.Detail), "\n "), text.Lines(f.Advice)
	return f
}

// The commands that findings offer first. All are harmless.
const (
	StartDaemon  = "systemctl start gatesync"
	RunDoctor    = "gatesync doctor"
	showStatus   = "gatesync status"
	showHeld     = "gatesync held"
	showConflict = "gatesync conflicts"
	showRollout  = "gatesync rollout"
	showLog      = "gatesync log"
	diffHeld     = "gatesync diff --held"
	runRetry     = "gatesync retry"
)

// withoutService follows StartDaemon, because one node does not know how another is started.
const withoutService = "If gatesync is not installed as a service, start the daemon with `gatesync run`."

// Action returns the command of a finding with the place to run it, or "" if it has none.
func Action(f Finding) string {
	if f.Command == "" {
		return ""
	}
	return RemedyOf(f).Sentence()
}

// RemedyOf returns the first command of a finding with its place.
func RemedyOf(f Finding) remedy.Remedy { return remedy.On(text.Name(f.On), f.Command) }

// lines joins the texts that are not empty, one a line.
func lines(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), "\n")
}

// Explanation returns all that follows the headline of a finding: the facts, the command and the advice.
func Explanation(f Finding) string { return lines(f.Detail, Action(f), f.Advice) }

// indented puts two blanks before each line of a text.
func indented(s string) string {
	return "  " + strings.ReplaceAll(strings.TrimSpace(s), "\n", "\n  ")
}

func timestamp(t time.Time, zone *time.Location) string { return t.In(zone).Format(time.DateTime) }
