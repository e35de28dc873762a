package report

import (
	"slices"

	"github.com/gatesync/gatesync/internal/policy/repair"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// importHolder returns the name of another member that holds the first import of a tree, or "". The last report
// of a member that is down counts, because the files are still missing. A node with an import of its own serves that.
func (r *Report) importHolder(tree string) string {
	view, _ := r.Log.View(tree)
	holds := func(t *pb.TreeState) bool {
		return t.GetName() == tree && repair.LacksImport(view.Manifest, t.GetHeldImport())
	}
	for _, m := range r.Members.All() {
		h, _ := r.Peers.Last(m.ID)
		if m.ID != r.File.Node && slices.ContainsFunc(h.State.GetTrees(), holds) && !slices.ContainsFunc(r.Trees.States(), holds) {
			return m.Name
		}
	}
	return ""
}
