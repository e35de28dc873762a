package kind

import (
	"fmt"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/system"
)

// InseparableRemedy says what to do about an error of CheckInseparable.
const InseparableRemedy = "move these folders into one directory, and link that as a whole or not at all"

// CheckInseparable returns an error if links spread the folders of a group over several trees, or lead some out of all trees.
// Each tree sends its part of a save by itself, so none could hold back a save that has failed.
func CheckInseparable(groups [][]string, trees []config.Tree) error {
	for _, folders := range groups {
		for _, folder := range folders {
			if rootAround(folder, trees) != rootAround(folders[0], trees) {
				return fmt.Errorf("%s and %s are not in the same tree, so a failed save would reach all gateways", folders[0], folder)
			}
		}
	}
	return nil
}

// rootAround returns the directory of the tree in which a folder really lies, or "".
func rootAround(folder string, trees []config.Tree) string {
	for _, t := range trees {
		if root := system.Resolved(t.Path); realpath.Within(system.Resolved(folder), root) {
			return root
		}
	}
	return ""
}
