package page

import (
	"strings"

	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/internal/web/action"
)

// pathActions returns the actions that can succeed for one held path.
func pathActions(guard, why string) []string {
	if guard == "hidden" { // the decision is about the path above it
		return nil
	}
	return overview.ActionsFor(guard, why)
}

// pathButton names an action for one held path of a node.
func pathButton(verb, node, change string) string {
	d := decision{Paths: 1}
	if change == "delete" {
		d.Deletions = 1
	}
	return d.Button(verb, node)
}

// Button names an action for all paths of the decision.
func (d decision) Button(verb, node string) string {
	if verb == "restore" {
		return action.RestoreLabel(node, d.Paths, d.Deletions)
	}

	label := strings.ToUpper(verb[:1]) + verb[1:]
	if d.Paths > 1 {
		return label + " all"
	}
	return label
}
