package history

import (
	"fmt"

	"github.com/gatesync/gatesync/manifest"
)

// Back returns the changes that give the paths, and all below them, the entries that they
// had in an earlier manifest. Without paths it is the whole tree. Directories above a path
// come back with it. Old has the nodes as they are now.
func Back(was, is *manifest.Manifest, paths []manifest.Path) ([]manifest.Committed, error) {
	for _, p := range paths {
		if was.Entry(p).Absent() && is.Entry(p).Absent() {
			return nil, fmt.Errorf("%s exists neither in that revision nor now", p)
		}
	}
	var changes []manifest.Committed
	above := map[manifest.Path]bool{}
	for _, ch := range Changes(is, was) {
		if len(paths) > 0 && !Within(ch.Path, paths) {
			continue
		}
		if len(paths) > 0 && !ch.New.Absent() {
			for dir := ch.Path.Dir(); dir != "" && !Within(dir, paths) && !is.Entry(dir).IsDir() && !above[dir]; dir = dir.Dir() {
				if now, ok := is.Get(dir); ok {
					return nil, fmt.Errorf("%s is a %s now, so %s cannot be put back alone: name %s, too",
						dir, now.Entry.Kind, ch.Path, dir)
				}
				above[dir] = true
				changes = append(changes, manifest.Committed{Path: dir, New: was.Entry(dir)})
			}
		}
		changes = append(changes, ch)
	}
	return changes, nil
}
