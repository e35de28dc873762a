package kind

import "github.com/gatesync/gatesync/manifest"

// Versioning is a gateway that runs several versions of an application at once, and gives new clients to the latest.
// Its follower is an artifact.Retirer.
type Versioning interface {
	// NextVersion returns the path that makes a file the latest version of its application. Its error says why there is none.
	// It skips the used paths, because logs and messages would otherwise have two releases under one name.
	NextVersion(file manifest.Path, files *manifest.Manifest, used map[manifest.Path]bool) (manifest.Path, error)
	// VersionsOf returns what a tree has of the application of a file, the latest version last.
	VersionsOf(file manifest.Path, files *manifest.Manifest) []manifest.Path
	// ApplicationOf returns the name that all versions of a file share, or "" if it has no versions.
	ApplicationOf(file manifest.Path) string
	// Outranks reports whether a file or a folder is a later version of the same application as another one.
	Outranks(later, earlier manifest.Path) bool
	// HasVersion reports whether the name of a file has one.
	HasVersion(file manifest.Path) bool
}
