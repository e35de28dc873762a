package kind

import "github.com/gatesync/gatesync/manifest"

// FolderDeploying is a Polling gateway whose applications can be folders.
type FolderDeploying interface {
	// InterruptedFolders returns the applications that fail requests for some changes because they are or become folders.
	InterruptedFolders(files *manifest.Manifest, changes []manifest.Change) []manifest.Path
}
