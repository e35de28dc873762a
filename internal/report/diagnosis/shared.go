package diagnosis

import (
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/node/status"
)

// ForOthers returns the findings that a node sends with its state, in the order of Diagnose.
func ForOthers(findings []Finding) []Finding {
	return lists.Filter(findings, func(f Finding) bool {
		concernsOthers := f.Severity != Note || f.Code == EditAwaitsRollout // an operator on any node may steer that rollout
		return table[f.Code].Scope == Shared && f.Member == "" && concernsOthers
	})
}

// sharedBy repeats the findings that another member has sent.
func (d *diagnoser) sharedBy(m status.MemberStatus) {
	for _, f := range m.Findings {
		subject := m.Name
		if f.Tree != "" {
			subject += ", tree " + f.Tree
		}
		f.Title = subject + ": " + f.Title
		f.Member = m.Name
		f.Tree = "" // that field is for a tree of this node

		if f.On == "" {
			f.On = m.Name
			f.Advice = MemberText(d.status, m.Name, f.Advice)
			f = d.fromHere(f)
		}
		d.add(f)
	}
}
