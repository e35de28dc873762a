package realpath

import (
	"os"
	"path/filepath"
	"strings"
)

// Of returns an absolute path without links, as far as it exists.
func Of(path string) string {
	if !filepath.IsAbs(path) {
		if wd, err := os.Getwd(); err == nil {
			path = wd + "/" + path // filepath.Join would apply ".." before the links
		}
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	dir, name := filepath.Split(strings.TrimRight(path, "/"))
	if dir == "" {
		return path
	}
	return filepath.Join(Of(dir), name)
}

// Within reports whether path is dir or lies below it. It compares the text, so neither should have links.
func Within(path, dir string) bool {
	return dir == "/" || strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
}
