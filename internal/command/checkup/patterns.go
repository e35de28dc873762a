package checkup

import (
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/checkup/fullpath"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/report/doctor"
)

// fullPathPatterns warns of the ignore patterns that begin with the directory of their tree.
func fullPathPatterns(own config.Config) (found []doctor.Finding) {
	for i, t := range datadir.WithClusterRules(own).Trees {
		for _, pattern := range t.Ignore {
			short, ok := fullpath.Trim(pattern, t.Path, t.Link)
			if !ok {
				continue
			}
			remedy := fmt.Sprintf("write %q instead in %s", short, config.Path(own.DataDir))
			if !slices.Contains(own.Trees[i].Ignore, pattern) {
				remedy = fmt.Sprintf("gatesync rules set --tree %s %s %s",
					t.Name, text.Quote("ignore-="+pattern), text.Quote("ignore+="+short))
			}
			what := fmt.Sprintf("the ignore pattern %q matches nothing, because patterns begin at the top of the tree", pattern)
			found = append(found, treeWarning(t, what, remedy))
		}
	}
	return found
}
