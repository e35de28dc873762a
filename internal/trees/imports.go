package trees

import (
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// WorksOnImport reports whether the importer of a view may still finish, by its newest report of that tree, which may be nil.
// A report that is behind the view may be older than the import.
func WorksOnImport(source *pb.TreeState, view manifest.View) bool {
	if source == nil || source.GetRootLost() {
		return false
	}

	isBehind := source.GetApplied() < uint64(view.Revision)
	return source.GetImporting() || source.GetHeldImport() > 0 || IsOpening(source) || isBehind
}
