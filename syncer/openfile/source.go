package openfile

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/bypath"
	"github.com/gatesync/gatesync/manifest"
)

// IsCompleteSource is IsComplete for the open file fd of a push or a copy. These have no preset, so the file has to lie in
// a gateway's directory: by its real path, or by the name that the user has given, which may lead through a link.
func IsCompleteSource(name string, fd int, content io.ReaderAt, size int64, changed time.Time) bool {
	resolved, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", fd)) // without /proc, the name decides
	if !bypath.MayStayOpen(name) && !bypath.MayStayOpen(resolved) {
		return false
	}
	return IsComplete(manifest.Path(name), content, size, time.Since(changed))
}
