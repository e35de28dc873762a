package release

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/treelink"
)

// localFiles finds the files that a gateway reads on this machine and that are not
// replicated: ignored files, such as keys, and links that lead out of the tree. It reads a
// directory again only after names in it have changed. One goroutine at a time uses it.
type localFiles struct {
	path      string // of the tree
	original  string // leads to the tree also while the copy covers its path
	ignore    *manifest.Ignore
	dirs      map[manifest.Path]localNames
	last      *manifest.Manifest
	lastDirs  []manifest.Path      // the directories of last, in order
	lastLinks []manifest.Path      // the links of last into other trees
	linked    func() treelink.Dirs // may be nil
}

// localNames are the names in one directory that are not replicated.
type localNames struct {
	stamp   dirStamp
	targets map[string]string // where the link in the copy leads, by name
}

// dirStamp changes when names in a directory do.
type dirStamp struct {
	dev, ino     uint64
	mtime, ctime unix.Timespec
}

// minCacheAge is how old the last change of a directory must be before its names are kept. A later
// change could have the same time if the clock of the file system is coarse.
const minCacheAge = 2 * time.Second

// links returns the names for the copy, with the path that each one leads to. They include the links of m into other trees.
func (l *localFiles) links(m *manifest.Manifest) (map[manifest.Path]string, error) {
	links, dirs := map[manifest.Path]string{}, make(map[manifest.Path]localNames, len(l.dirs))
	var trees treelink.Dirs
	if l.linked != nil {
		trees = l.linked()
	}
	add := func(dir manifest.Path) error {
		if _, parentRead := dirs[dir.Dir()]; dir != "" && !parentRead {
			return nil
		}
		is, err := l.read(dir)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, fs.ErrPermission) {
			return nil // it is new, it replaces a file or a link, or the check could not read it either
		}
		for name, target := range is.targets {
			p := dir.Join(name)
			replicated := trees.Replicated("", target) != "" && !l.ignore.Match(p, false)
			if m.Entry(p).Absent() && !replicated { // else m decides
				links[p] = target
			}
		}
		dirs[dir] = is
		return err
	}
	err := add("")
	for _, dir := range l.dirsOf(m) {
		err = errors.Join(err, add(dir))
	}
	for _, p := range l.lastLinks {
		if target, unconnected := trees.Local(m.Entry(p)); unconnected == nil {
			links[p] = target
		} else if own := dirs[p.Dir()].targets[p.Base()]; own != "" {
			links[p] = own
		}
	}
	l.dirs = dirs
	return links, err
}

// dirsOf returns the directories of a tree, and updates lastLinks. It visits only the paths that have changed since the last call.
func (l *localFiles) dirsOf(m *manifest.Manifest) []manifest.Path {
	var added []manifest.Path
	l.lastLinks = slices.DeleteFunc(slices.Clone(l.lastLinks), func(p manifest.Path) bool { return !m.Entry(p).IsTreeLink() })
	removed := map[manifest.Path]bool{}
	manifest.Diff(cmp.Or(l.last, manifest.New()), m, func(p manifest.Path, was, is manifest.Node) {
		if is.Entry.IsTreeLink() && !was.Entry.IsTreeLink() {
			l.lastLinks = append(l.lastLinks, p)
		}
		if was.Entry.IsDir() && !is.Entry.IsDir() {
			removed[p] = true
		} else if is.Entry.IsDir() && !was.Entry.IsDir() {
			added = append(added, p)
		}
	})
	if l.last = m; len(added)+len(removed) > 0 {
		l.lastDirs = slices.DeleteFunc(slices.Concat(l.lastDirs, added), func(p manifest.Path) bool { return removed[p] })
		slices.SortFunc(l.lastDirs, manifest.Compare)
	}
	return l.lastDirs
}

// read lists the names in a directory that are not replicated. It follows no link below the root.
func (l *localFiles) read(dir manifest.Path) (localNames, error) {
	at := filepath.Join(l.path, string(dir))
	var st unix.Stat_t
	stat := unix.Lstat
	if dir == "" {
		stat = unix.Stat
	}
	err := stat(at, &st)
	if err == nil && st.Mode&unix.S_IFMT != unix.S_IFDIR {
		err = unix.ENOTDIR
	}
	if err != nil {
		return localNames{}, &fs.PathError{Op: "stat", Path: at, Err: err}
	}
	now := dirStamp{uint64(st.Dev), st.Ino, st.Mtim, st.Ctim}
	if known, ok := l.dirs[dir]; ok && known.stamp == now {
		return known, nil
	}
	entries, err := os.ReadDir(at)
	is := localNames{targets: map[string]string{}}
	if time.Since(time.Unix(st.Ctim.Unix())) > minCacheAge {
		is.stamp = now
	}
	for _, e := range entries {
		p := dir.Join(e.Name())
		if strings.HasPrefix(e.Name(), manifest.MarkerDir) {
			continue // gatesync's own files
		}
		if target := l.outsideTarget(p, e); target != "" {
			is.targets[e.Name()] = target
		} else if l.ignore.Match(p, e.IsDir()) {
			is.targets[e.Name()] = filepath.Join(l.original, string(p))
		}
	}
	return is, err
}

// outsideTarget returns the absolute target of a link that leads out of the tree, and "" for anything else.
func (l *localFiles) outsideTarget(p manifest.Path, e fs.DirEntry) string {
	if e.Type() != fs.ModeSymlink {
		return ""
	}
	target, err := os.Readlink(filepath.Join(l.path, string(p)))
	if err != nil || manifest.CheckLink(p, manifest.RelativeTarget(l.path, p, target)) == nil {
		return ""
	}
	if filepath.IsAbs(target) {
		return target
	}
	root, err := filepath.EvalSymlinks(l.path)
	if err != nil {
		return ""
	}
	return filepath.Join(root, string(p.Dir()), target)
}
