package fullpath

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/realpath"
)

// diskTimeout bounds the look at the disk, because a mount may hang.
const diskTimeout = 2 * time.Second

// Trim returns a pattern without the directory of its tree, and reports whether it began with that.
// roots are the paths of the tree. Both they and the pattern may lead through links.
func Trim(pattern string, roots ...string) (string, bool) {
	glob := strings.TrimPrefix(pattern, "!")
	if !path.IsAbs(glob) || !strings.Contains(strings.Trim(glob, "/"), "/") { // "/conf/" is ordinary also in a tree at /conf
		return pattern, false
	}
	found := make(chan string, 1)
	go func() { found <- below(path.Clean(glob), roots) }()
	var rest string
	select {
	case rest = <-found:
	case <-time.After(diskTimeout):
	}
	switch {
	case rest == "":
		return pattern, false
	case rest == ".":
		rest = "*"
	case strings.HasSuffix(glob, "/"):
		rest += "/"
	}
	return strings.TrimSuffix(pattern, glob) + "/" + rest, true
}

// Foreign returns the roots of other nodes that are no path inside the tree, which is at own on this node.
func Foreign(own, others []string) []string {
	return slices.DeleteFunc(slices.Clone(others), func(other string) bool {
		return slices.ContainsFunc(own, func(root string) bool { return root != "" && exists(filepath.Join(root, other)) })
	})
}

// below returns the part of a glob that lies below one of the roots, or "".
func below(glob string, roots []string) string {
	names := strings.Split(glob, "/")
	for i := 2; i <= len(names); i++ {
		dir := strings.Join(names[:i], "/")
		for _, root := range roots {
			rel, ok := inside(root, dir)
			if !ok {
				continue
			}
			if exists(filepath.Join(root, dir)) { // the tree has this path, so the pattern is right
				return ""
			}
			return path.Join(rel, path.Join(names[i:]...))
		}
	}
	return ""
}

// inside returns dir relative to root, and reports whether it is the root or lies in it. The root need not exist.
func inside(root, dir string) (string, bool) {
	if !filepath.IsAbs(root) {
		return "", false
	}
	if filepath.Clean(root) == dir {
		return ".", true
	}
	if top, _, _ := strings.Cut(dir[1:], "/"); !exists("/" + top) { // ordinary patterns do not touch the tree's mount
		return "", false
	}
	rel, err := filepath.Rel(realpath.Of(root), realpath.Of(dir))
	return rel, err == nil && filepath.IsLocal(rel)
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}
