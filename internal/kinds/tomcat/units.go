package tomcat

import (
	"path"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

var _ artifact.Deployer = (*follower)(nil)

// WholeOf implements artifact.Deployer. A new file in a running application is an upload unless it is code,
// and no page can depend on it yet. A new folder is one application with all its files.
func (f *follower) WholeOf(p manifest.Path, committed *manifest.Manifest) artifact.Whole {
	dir, below := splitFolder(p)
	isNewFolder, isNew := !committed.Entry(dir).IsDir(), committed.Entry(p).Absent()
	whole := artifact.Whole{Path: dir, Application: applicationOf(dir)}

	switch {
	case isWAR(p), isNewFolder, below == "", isCode(below, isNew):
		return whole
	case isNew:
		return artifact.Whole{}
	}
	whole.IsServedAsItIs = true
	return whole
}

// isCode reports whether an application loads a path of its folder when it starts.
// A new file deep in WEB-INF may be an upload, and no committed setting can name it yet.
func isCode(below string, isNew bool) bool {
	isSetting := needsReload(below) && slices.Contains([]string{".xml", ".properties", ".tld", ".yml", ".yaml"}, path.Ext(below))
	isInClassPath := strings.HasPrefix(below+"/", webInf+"/classes/") || strings.HasPrefix(below+"/", webInf+"/lib/")
	return below == webInf || below == contextXML || isInClassPath || isSetting && (!isNew || path.Dir(below) == webInf)
}
