package push

import (
	"fmt"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/manifest"
)

// OpenView opens a folder for a source that omits or alters some of its entries. view describes how,
// and each view of a folder has its own cache.
func OpenView(dir, view string) (*target.Folder, error) {
	return target.OpenFolder(dir, CacheFile(dir, view))
}

// CacheFile returns a file in the user's cache for a view of a folder, or "". It expires when it is not used.
func CacheFile(dir, view string) string {
	file := digestsOf(dir)
	if file != "" {
		file = digestsOf(file + manifest.DigestOf([]byte(view)).Short())
	}
	forgetOldFolders(file, time.Now())
	return file
}

// CheckApart refuses a folder and a local target of which one contains the other.
func CheckApart(from, to string) error {
	if config.Nested(realPath(from), realPath(to)) {
		return fmt.Errorf("%s and %s are the same directory, or one contains the other", from, to)
	}
	return nil
}
