package client

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/manifest"
)

// checkReplacedVersion returns an error if a rollback by name would delete an artifact without bringing back the version that it
// has replaced. A name stands only for the files that exist now, and an earlier version may have had another file.
func checkReplacedVersion(was, is *manifest.Manifest, named []manifest.Path, typed []string) error {
	for _, added := range named {
		if !was.Entry(added).Absent() || is.Entry(added).Absent() {
			continue
		}

		for p := range was.All {
			isGoneNeighbour := p.Dir() == added.Dir() && is.Entry(p).Absent() && !slices.Contains(named, p)
			namesBoth := func(word string) bool { return mayBeVersionOf(p, word) && mayBeVersionOf(added, word) }
			if isGoneNeighbour && slices.ContainsFunc(typed, namesBoth) {
				return fmt.Errorf("nothing was changed, because %s has replaced %s since: name both by their paths",
					text.Path(string(added)), text.Path(string(p)))
			}
		}
	}
	return nil
}

// mayBeVersionOf reports whether a file is that of an API with some name, or an archive whose file name adds a version to it.
func mayBeVersionOf(p manifest.Path, name string) bool {
	rest, begins := strings.CutPrefix(strings.ToLower(p.Base()), strings.ToLower(name))
	addsVersion := begins && strings.IndexAny(rest, "_-") == 0
	return kinds.IsNamed(p, name) || addsVersion && path.Ext(rest) != ".xml"
}
