package doctor

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/status"
)

// StatusCheck returns the findings of the daemon's status that the other checks do not have.
// It leaves out those about a tree whose directory has a problem, because they follow from it.
func StatusCheck(findings []status.Finding, others []Check, dataDir string) Check {
	var known []Finding
	broken := map[string]bool{}
	for _, c := range others {
		known = append(known, c.Findings...)
		for _, x := range c.Findings {
			if c.Name == "trees" && x.Severity == Problem {
				broken[x.Subject] = true
			}
		}
	}
	check := Check{Name: "status", Findings: []Finding{}}
	for _, f := range findings {
		name := cmp.Or(f.Tree, f.Member)
		if broken[f.Tree] || slices.ContainsFunc(known, func(k Finding) bool {
			return diagnosis.SameTopic(k.Code, f.Code) && (name == "" || k.Subject == name)
		}) {
			continue
		}
		if f.Tree != "" {
			name = "tree " + f.Tree
		}
		if f.Code == diagnosis.MemberTree { // another gateway's hooks do not decide the exit code here
			f.Severity = diagnosis.Warning
		}
		x := convert(withoutSelf(f, dataDir), name)
		x.Check = check.Name
		check.Findings = append(check.Findings, x)
	}
	return check
}

// withoutSelf removes the advice to run the doctor here.
func withoutSelf(f status.Finding, dataDir string) status.Finding {
	if f.On == "" && f.Command == diagnosis.Localize(status.Finding{Command: diagnosis.RunDoctor}, dataDir).Command {
		f.Command = ""
	}
	return f
}

// convert gives a finding of the diagnosis the form of `doctor --json`.
func convert(f status.Finding, subject string) Finding {
	return Finding{
		Code: f.Code, Severity: Severity(f.Severity), Subject: subject,
		What:   strings.TrimSpace(f.Title + "\n" + f.Detail),
		Remedy: strings.TrimSpace(diagnosis.Action(f) + " " + f.Advice),
		first:  diagnosis.RemedyOf(f),
	}
}
