package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// overlap is a command or a flag that does what another one does. It works, but only the reference lists it.
type overlap struct {
	command, flag string // without a flag, the whole command overlaps
	instead       string // the way that the help shows
}

func overlaps() []overlap {
	return []overlap{
		{command: "init", instead: "up"},
		{command: "join", instead: "up"},
		{command: "run", instead: "up"},
		{command: "top", instead: "status --watch"},
		{command: "held list", instead: "held"},
		{command: "members list", instead: "members"},
		{command: "rules list", instead: "rules"},
		{command: "trees list", instead: "trees"},
		{command: "conflicts list", instead: "conflicts"},
		{command: "hold", flag: "tree", instead: "hold TREE"},
	}
}

// hideOverlaps takes them out of the help that is about to be printed. Completions and manual pages keep them.
func hideOverlaps(root *cobra.Command) {
	for _, o := range overlaps() {
		cmd, _, _ := root.Find(strings.Fields(o.command)) // a test finds each
		if o.flag == "" {
			cmd.Hidden = true
			continue
		}
		cmd.Flags().Lookup(o.flag).Hidden = true
	}
}
