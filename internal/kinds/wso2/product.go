package wso2

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
)

var (
	_ kind.Installed = Gateway{}
	_ kind.Shipping  = Gateway{}
)

// ProductAround goes by the path alone, because no other product has such directories.
func (Gateway) ProductAround(_, tree string) (kind.Product, bool) {
	home := carbon.HomeAround(tree)
	server := filepath.Join(home, carbon.ServerDir)
	return kind.Product{
		Home: home, Program: filepath.Join(home, carbon.VersionFile), MainTree: server,
		Artifacts: filepath.Join(server, "synapse-configs"), Versions: versions{},
		CompiledPages: filepath.Join(home, "lib/tomcat/work/Catalina"),
	}, home != ""
}

// versions implements kind.Versions.
type versions struct{}

func (versions) Stated(home string) string { return carbon.StatedVersion(home) }

func (versions) WhyUnfit(home, inside, otherVersion string) string {
	return carbon.ProductOf(home).WhyUnfitBeside(inside, otherVersion)
}

// MissingFolders returns the web applications that ship with API Manager, if the tree is a repository/deployment/server.
// Some versions have no jaggeryapps, so it is named only together with webapps. path may lead through the directory of another product.
func (Gateway) MissingFolders(path, resolved string) []string {
	if home := carbon.HomeAround(path); home != "" && carbon.ProductOf(home).NoWebapps {
		return nil
	}

	missing := func(name string) bool {
		_, err := os.Stat(filepath.Join(resolved, name))
		return errors.Is(err, fs.ErrNotExist)
	}
	switch {
	case missing("synapse-configs"), !missing("webapps"):
		return nil
	case missing("jaggeryapps"):
		return []string{"webapps/", "jaggeryapps/"}
	}
	return []string{"webapps/"}
}
