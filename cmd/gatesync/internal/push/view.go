package push

import (
	"fmt"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
)

// CacheFile returns a file in the user's cache for a view of a folder, or "". It expires when it is not used.
// view describes how a source omits or alters entries of the folder.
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
