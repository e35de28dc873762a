package kinds

import (
	"path"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// Interrupted returns the files of a tree whose services fail while a kind of gateway loads some changes.
// A file that goes counts only if another one of its type comes into its folder, because that may be its next version.
func Interrupted(preset string, files *manifest.Manifest, changes []manifest.Change) []manifest.Path {
	type place struct {
		folder    manifest.Path
		extension string
	}
	placeOf := func(p manifest.Path) place { return place{p.Dir(), strings.ToLower(path.Ext(string(p)))} }

	var folders []manifest.Path
	if gateway, ok := Named(preset).(kind.FolderDeploying); ok {
		folders = gateway.InterruptedFolders(files, changes)
	}

	extensions := TraitsOf(preset).Interrupted
	changes = lists.Filter(changes, func(c manifest.Change) bool { return slices.Contains(extensions, placeOf(c.Path).extension) })
	added := lists.Filter(changes, func(c manifest.Change) bool { return c.New.IsLeaf() && !files.Entry(c.Path).IsLeaf() })
	getsFile := lists.SetOf(added, func(c manifest.Change) place { return placeOf(c.Path) })

	replaced := lists.Collect(changes, func(c manifest.Change) (manifest.Path, bool) {
		old := files.Entry(c.Path)
		if c.New.Absent() {
			return c.Path, old.IsLeaf() && getsFile[placeOf(c.Path)]
		}
		return c.Path, old.IsLeaf() && !old.Satisfies(c.New)
	})
	return lists.AppendNew(replaced, folders...)
}
