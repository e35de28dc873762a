package probe

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// replicatedUnpackedDir returns a directory that a gateway has unpacked from a WAR and that the rules do
// not ignore, or "".
func replicatedUnpackedDir(root string, rules *manifest.Ignore) string {
	missing := func(p manifest.Path) bool {
		_, err := os.Lstat(filepath.Join(root, string(p)))
		return err != nil
	}
	unpacked := func(dir manifest.Path) bool { return !slices.ContainsFunc(manifest.UnpackedSigns(dir), missing) }
	rules = rules.Unpacked(unpacked)
	entries, _ := os.ReadDir(root) // the listing reports errors
	for _, e := range entries {
		if dir := manifest.Path(e.Name()); e.IsDir() && unpacked(dir) && !rules.Match(dir, true) {
			return e.Name()
		}
	}
	return ""
}
