package doctor

import (
	"fmt"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/remedy"
)

// checkShared compares what the settings and the daemon say about a tree's
// directory with what the other members see there.
func checkShared(s *checkBuilder, f Facts) {
	for _, t := range f.Trees {
		if t.Hung == "" && t.Err == "" {
			checkSight(s, f, t)
		}
	}
}

func checkSight(s *checkBuilder, f Facts, t Tree) {
	var see, miss, fail []string
	for _, m := range f.Cluster.Members {
		for _, sight := range m.Sights {
			switch {
			case sight.Tree != t.Name:
			case sight.Err != "":
				fail = append(fail, m.Name+" ("+sight.Err+")")
			case sight.Sees:
				see = append(see, m.Name)
			case sight.Has:
				miss = append(miss, m.Name)
			}
		}
	}
	if len(fail) > 0 {
		s.warn(t.Name, fmt.Sprintf("run %s, too", remedy.At(remedy.Mentioned, "gatesync doctor")),
			"some members could not say whether they see the same directory: %s", strings.Join(fail, ", "))
	}
	told, _ := lists.Find(f.Cluster.LogTrees, func(l SeenTree) bool { return l.Name == t.Name })
	if told.Why != "" { // storage unknown
		s.warn(t.Name, fmt.Sprintf("if this lasts, look at %s", remedy.At(remedy.AllMentioned, "gatesync status")),
			"the daemon does not know yet whether other nodes have the same directory: %s", told.Why)
	}
	if told.Storage == "direct" && told.Steward == "" {
		s.warn(t.Name, "wait some seconds for the leader to name one; if it does not, `gatesync status` shows which nodes are down",
			"it has no steward (the node that writes the changes of other nodes there), so those changes wait")
	}
	others := strings.Join(see, ", ")
	switch {
	case len(see) > 0 && t.Storage == "local":
		s.problem(t.Name, "set storage to auto (or direct) on all of them, or give each a directory of its own", "storage is local, but the same directory is the tree of %s", others)
	case len(see) > 0 && f.Cluster.Running && told.Storage == "local":
		look := remedy.At(remedy.EachListed, "gatesync status")
		s.problem(t.Name, fmt.Sprintf("look at %s the daemons recognise each other by files in .gatesync", look),
			"the daemon treats the directory as unshared, but it is also the tree of %s", others)
	case len(see) > 0:
		s.note(t.Name, "the same directory is also the tree of %s", others)
	case t.Storage == "direct" && len(miss) > 0:
		s.problem(t.Name, "mount the same export at each, or set storage to auto", "storage is direct, but no other member sees this directory: %s", strings.Join(miss, ", "))
	case t.Mount.Network() && len(miss) > 0:
		s.note(t.Name, "it is on a network filesystem (%s), and the trees of the other members are other directories", t.Mount.Source)
	}
	if len(see) > 0 && len(miss) > 0 {
		s.note(t.Name, "%s have directories of their own", strings.Join(miss, ", "))
	}
}
