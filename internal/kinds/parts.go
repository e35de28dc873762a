package kinds

import (
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// PartsOf returns the further files of the artifacts at some paths, in a tree with a preset.
func PartsOf(preset string, files *manifest.Manifest, paths []manifest.Path) (parts []manifest.Path) {
	gateway, ok := Named(preset).(kind.Composite)
	if !ok {
		return nil
	}

	exists := func(p manifest.Path) bool { return files.Entry(p).IsLeaf() }
	for _, p := range paths {
		parts = append(parts, lists.Filter(gateway.PartsOf(p), exists)...)
	}
	return lists.Without(parts, paths)
}

// PossibleParts returns the further files that the artifact at a path can have, with any kind of gateway.
func PossibleParts(p manifest.Path) (parts []manifest.Path) {
	for _, gateway := range allOf[kind.Composite]() {
		parts = lists.AppendNew(parts, gateway.PartsOf(p)...)
	}
	return parts
}

// AllNamesOf returns the name of the file at a path, and the names that users have for its artifact.
func AllNamesOf(p manifest.Path) []string {
	return append(Naming().NamesOf(p), p.Base())
}

// IsNamed is MayBeNamed for a tree whose preset is not known.
func IsNamed(p manifest.Path, name string) bool { return fitsName(Naming(), p, name) }
