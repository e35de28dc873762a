package diagnosis

import (
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/node/status"
)

// IsDrained reports whether a live member gets no traffic because an operator wants that, and for no other known reason.
func IsDrained(s status.Status, m status.MemberStatus) bool {
	reason := serving.Drained.Meaning().Unready
	if m.ID == s.Node.ID {
		return slices.Equal(s.Unready, []string{reason})
	}
	return m.Alive && m.Unready == reason
}

// oneForDrains replaces the findings that only report a drain by one that names all drained nodes, and no fault.
// It comes after the other warnings, because an operator has chosen that state.
func oneForDrains(s status.Status, findings []Finding) []Finding {
	var drained []string
	var one Finding
	others := lists.Filter(findings, func(f Finding) bool {
		m := subjectOf(s, f)
		isOfDrain := (f.Code == NotReady || f.Code == MemberNotReady) && IsDrained(s, m)
		if isOfDrain {
			drained, one = append(drained, m.Name), f
		}
		return !isOfDrain
	})
	if len(drained) == 0 {
		return findings
	}

	slices.Sort(drained)
	one = Finding{
		Code: one.Code, Severity: Warning, Member: drained[0],
		Title:   text.And(drained) + text.Verb(len(drained), " is", " are") + " drained",
		Detail:  "An operator has asked for that, so /serving answers 503 there. The files stay current.",
		Command: "gatesync drain --undo --all",
	}
	if len(drained) == 1 {
		one.Command = "gatesync drain --undo --node " + text.Quote(drained[0])
	}

	afterWarnings := lists.Count(others, func(f Finding) bool { return f.Severity != Note })
	return slices.Insert(others, afterWarnings, Localize(one, s.Data.Path))
}
