package doctor

import "github.com/gatesync/gatesync/config"

// Nest adds to each tree which other trees contain it or lie in it, and whether the
// data directory does. It compares paths without symlinks. The settings already
// refuse paths whose text shows this.
func Nest(trees []Tree, dataDir string) {
	for i := range trees {
		t := &trees[i]
		if t.Real == "" {
			continue
		}
		if config.Nested(t.Real, dataDir) {
			t.Within = append(t.Within, "the data directory "+dataDir)
		}
		for j, o := range trees {
			if j != i && o.Real != "" && config.Nested(t.Real, o.Real) {
				t.Within = append(t.Within, "tree "+o.Name+" ("+o.Real+")")
			}
		}
	}
}
