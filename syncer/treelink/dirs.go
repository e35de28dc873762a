package treelink

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
)

// Dir is a path of a tree on this machine.
type Dir struct{ Tree, Path string }

// Dirs has the trees into which the links of one tree may lead. Links are written with the first path of a tree.
type Dirs []Dir

// Connected returns the other trees that have the same hooks as the named one.
func Connected(all []config.Tree, name string) (dirs Dirs) {
	main := name
	if i := slices.IndexFunc(all, func(t config.Tree) bool { return t.Name == name }); i >= 0 {
		main = cmp.Or(all[i].Hooks.SharedWith, name)
	}
	for _, t := range all {
		if t.Name == name || cmp.Or(t.Hooks.SharedWith, t.Name) != main {
			continue
		}
		if t.Link != "" { // it also leads to the standby copy
			dirs = append(dirs, Dir{t.Name, path.Clean(t.Link)})
		}
		dirs = append(dirs, Dir{t.Name, path.Clean(t.Path)})
	}
	return dirs
}

// Replicated returns the target that the log has for a link in the directory dir, or "" if the link leads into none of the trees.
func (d Dirs) Replicated(dir, target string) string {
	names := slices.DeleteFunc(strings.Split(target, "/"), func(name string) bool { return name == "" || name == "." })
	for len(names) > 0 && names[0] == ".." {
		names = names[1:]
	}
	if slices.Contains(names, "..") {
		return "" // "x/.." need not lead back
	}
	if !path.IsAbs(target) {
		target = path.Join(dir, target)
	}
	for _, to := range d {
		rest, inside := strings.CutPrefix(path.Clean(target)+"/", to.Path+"/")
		e := manifest.Entry{Kind: manifest.Symlink, Target: path.Join(manifest.TreeLinkPrefix, to.Tree, rest)}
		if inside && e.IsTreeLink() {
			return e.Target
		}
	}
	return ""
}

// Local returns the target that a link of the log has on this machine. It fails for a link into a tree that is not connected.
func (d Dirs) Local(e manifest.Entry) (string, error) {
	if !e.IsTreeLink() {
		return e.LinkTarget(), nil
	}
	tree, rest, _ := strings.Cut(strings.TrimPrefix(e.Target, manifest.TreeLinkPrefix), "/")
	for _, to := range d {
		if to.Tree == tree {
			return path.Join(to.Path, rest), nil
		}
	}
	return "", fmt.Errorf("is a link into tree %q, which hooks.shared_with does not connect to this tree here", tree)
}
