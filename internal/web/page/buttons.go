package page

import (
	"strings"

	"github.com/gatesync/gatesync/internal/report/overview"
)

// pathActions returns the actions that can succeed for one held path.
func pathActions(guard, why string) []string {
	if guard == "hidden" { // the decision is about the path above it
		return nil
	}
	return overview.ActionsFor(guard, why)
}

// buttonLabel names an action for one held path, or for all of a tree.
func buttonLabel(action string, all bool) string {
	label, where := strings.ToUpper(action[:1])+action[1:], ""
	if action == "restore" {
		label, where = "Discard", " here"
	}
	if all {
		label += " all"
	}
	return label + where
}
