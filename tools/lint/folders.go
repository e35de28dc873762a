package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// mapPage has the map of the folders.
const mapPage = "docs/design/architecture.md"

// listless matches the folders whose packages the map describes, or that have only generated ones.
var listless = regexp.MustCompile(`^(cmd|integration|proto)$`)

// homeOf returns the top folder of a package, or its folder in internal.
func homeOf(dir string) string {
	names := strings.Split(dir, "/")
	if names[0] == "internal" && len(names) > 1 {
		return path.Join(names[0], names[1])
	}
	return names[0]
}

// folderBreaches reports each home that the map lacks, and each package directly in a home that the home's doc.go does not list.
// internal/kinds/kinds.go lists the kinds of gateway.
func folderBreaches(root string, pkgs []pkg) (breaches []string, err error) {
	page, err := os.ReadFile(filepath.Join(root, mapPage))
	if err != nil {
		return nil, err
	}

	for _, p := range pkgs {
		dir := strings.TrimPrefix(p.ImportPath, module+"/")
		home := homeOf(dir)
		if !strings.Contains(string(page), "| `"+home+"` |") {
			breaches = append(breaches, fmt.Sprintf("%s: the map of the folders lacks %s", mapPage, home))
		}
		if path.Dir(dir) != home || listless.MatchString(home) || isOfOneKind(p.ImportPath) {
			continue
		}

		doc, err := os.ReadFile(filepath.Join(root, home, "doc.go"))
		if err != nil {
			return nil, err
		}
		if name := path.Base(dir); !strings.Contains(string(doc), "//\t"+name+" ") {
			breaches = append(breaches, fmt.Sprintf("%s/doc.go: the list of its packages lacks %s", home, name))
		}
	}
	return slices.Compact(breaches), nil
}
