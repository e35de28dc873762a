package client

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/text"
)

// StartsWithDot reports whether a path starts with the element . or .. .
func StartsWithDot(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	return first == "." || first == ".."
}

// treeDir is the directory of a tree on this machine.
type treeDir struct {
	name, path string
	info       fs.FileInfo
}

// treeDirs has the trees of a node.
type treeDirs []treeDir

// treeDirs asks the daemon where its trees are. It leaves out directories that cannot be seen.
func (c Client) treeDirs(ctx context.Context) (dirs treeDirs, err error) {
	s, err := Status(ctx, c)
	for _, t := range s.Trees {
		if info, err := os.Stat(t.Path); err == nil {
			dirs = append(dirs, treeDir{t.Name, t.Path, info})
		}
	}
	return dirs, err
}

// find returns the tree that has an absolute path, and the path in that tree. It compares
// directories and not names, so it finds a tree through links and bind mounts, too.
func (dirs treeDirs) find(path string) (tree treeDir, rel string, ok bool) {
	dir := "/"
	for name := range strings.SplitSeq(path, "/") {
		dir = filepath.Join(dir, name)
		info, err := os.Stat(dir)
		if err != nil {
			break
		}
		if i := slices.IndexFunc(dirs, func(d treeDir) bool { return os.SameFile(d.info, info) }); i >= 0 {
			rel, err := filepath.Rel(dir, path)
			return dirs[i], rel, err == nil
		}
	}
	return treeDir{}, "", false
}

// workingDir returns the current directory, and reports whether it is in a tree or was reached
// through one.
func (dirs treeDirs) workingDir() (dir string, inTree bool, err error) {
	dir, err = unix.Getwd()
	if err != nil { // a rollback may have deleted it
		if dir = os.Getenv("PWD"); !filepath.IsAbs(dir) {
			return "", false, fmt.Errorf("the current directory is gone: change to another one: %w", err)
		}
	}
	_, _, inTree = dirs.find(dir)
	if named, err := os.Getwd(); err == nil && !inTree {
		_, _, inTree = dirs.find(named)
	}
	return dir, inTree, nil
}

// resolve rewrites the paths that start with . or .. as paths from the tree's root, if the current
// directory is in a tree. It also returns the tree that they are in. tree may be "".
func (dirs treeDirs) resolve(tree string, paths []string) (string, []string, error) {
	cwd, inTree, err := dirs.workingDir()
	if err != nil || !inTree {
		return tree, paths, err
	}
	paths = slices.Clone(paths)
	for i, typed := range paths {
		if !StartsWithDot(typed) {
			continue
		}
		abs := followPath(cwd, typed)
		in, rel, ok := dirs.find(abs)
		switch {
		case !ok:
			return "", nil, fmt.Errorf("%s is %s, which is not in any tree of this node", text.Path(typed), text.Path(abs))
		case tree != "" && tree != in.name:
			return "", nil, fmt.Errorf("%s is in tree %s, not in tree %s: give the path relative to that tree's directory",
				text.Path(typed), in.name, tree)
		}
		tree, paths[i] = in.name, rel
	}
	return tree, paths, nil
}

// followPath joins a directory and a relative path as the kernel does: it follows links in all
// elements but the last. The elements need not exist, because the history has deleted paths.
func followPath(dir, path string) string {
	for name := range strings.SplitSeq(strings.TrimRight(path, "/"), "/") {
		if target, err := filepath.EvalSymlinks(dir); err == nil {
			dir = target
		}
		dir = filepath.Join(dir, name)
	}
	return dir
}

// ShellPaths gives typed paths the meaning that they have in the shell. See treeDirs.resolve.
func (c Client) ShellPaths(ctx context.Context, tree string, paths []string) (string, []string, error) {
	if !slices.ContainsFunc(paths, StartsWithDot) {
		return tree, paths, nil
	}
	dirs, err := c.treeDirs(ctx)
	if err != nil {
		return "", nil, err
	}
	return dirs.resolve(tree, paths)
}
