package kind

import (
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/manifest"
)

// Unpacking is a gateway whose settings can make it unpack an archive from anywhere into its tree.
type Unpacking interface {
	// UnpackedFolders returns a function that reports whether the gateway fills a folder at the top of a tree in that way.
	// The tree has some paths, of which any may be empty. The function reads the disk, and any goroutine may call it.
	UnpackedFolders(m system.Machine, paths []string) func(manifest.Path) bool
	// InnerBases is like UnpackedFolders. Its function returns the directories below the top from which the gateway deploys too.
	InnerBases(m system.Machine, paths []string) func() []manifest.Path
}
