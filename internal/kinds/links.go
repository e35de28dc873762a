package kinds

import (
	"cmp"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// maxLinkSearch is how many directories of a tree are searched for links, the upper ones first.
const maxLinkSearch = 2000

// LinkRemedy says what to do about a result of LinkedFolders.
const LinkRemedy = "move the folder into the tree, make it a tree of its own (`gatesync trees add`), or name the link under `ignore`"

// LinkedFolders describes the links of a tree to directories that none of the trees has. It skips what it cannot read.
func LinkedFolders(t config.Tree, all []config.Tree) (found []string) {
	for p, target := range linksToFolders(t) {
		if !slices.ContainsFunc(all, func(other config.Tree) bool { return hasFolder(other, target) }) {
			found = append(found, fmt.Sprintf("%q is a link to the folder %q, whose files are not replicated", p, target))
		}
	}
	return found
}

// LinksInto returns the tree of a polling gateway that reads folders of t through links, and these links.
func LinksInto(t config.Tree, all []config.Tree) (config.Tree, []kind.Link) {
	for _, main := range all {
		if main.Name == t.Name || !Polls(main) || t.Preset != "" && t.Preset != main.Preset {
			continue
		}

		var links []kind.Link
		for p, target := range linksToFolders(main) {
			if folder, isInTree := folderIn(t, target); isInTree {
				links = append(links, kind.Link{Path: filepath.Join(cmp.Or(main.Link, main.Path), string(p)), Folder: folder})
			}
		}
		if len(links) > 0 {
			return main, links
		}
	}
	return config.Tree{}, nil
}

// WithLinkedGateway gives a tree without hooks the preset and the hooks of a polling gateway that reads it through a link.
// It reports whether there is one.
func WithLinkedGateway(t config.Tree, all []config.Tree) (config.Tree, bool) {
	if HasHooks(t) {
		return t, false
	}

	main, _ := LinksInto(t, all)
	if main.Hooks.Check == "" {
		return t, false
	}
	t.Preset, t.Owner, t.Hooks = main.Preset, cmp.Or(t.Owner, main.Owner), main.Hooks
	return t, true
}

// TreeBehind returns the tree that has the folder to which a link of the tree own leads, or "" if no other one has.
func TreeBehind(link, own string, all []config.Tree) string {
	if len(all) < 2 {
		return ""
	}
	target := folderBehind(link)
	other, _ := lists.Find(all, func(t config.Tree) bool { return target != "" && t.Name != own && hasFolder(t, target) })
	return other.Name
}

func hasFolder(t config.Tree, folder string) bool {
	_, isInTree := folderIn(t, folder)
	return isInTree
}

// folderIn returns the path in a tree of a folder on this machine, and reports whether the tree has it.
func folderIn(t config.Tree, folder string) (manifest.Path, bool) {
	dir, err := vfs.Pass(vfs.NewGate(t.Path), "stat", func() (string, error) { return system.Resolved(t.Path), nil }, nil)
	inTree, isInTree := system.Below(dir, folder)
	if inTree == "." {
		inTree = ""
	}
	return manifest.Path(inTree), err == nil && isInTree
}

// linksToFolders returns the links of a tree that lead to directories, each with that directory.
func linksToFolders(t config.Tree) iter.Seq2[manifest.Path, string] {
	return func(yield func(manifest.Path, string) bool) {
		ignore, err := manifest.NewIgnore(t.Preset, t.Ignore)
		if err != nil {
			return
		}
		ofPackage := TraitsOf(t.Preset).PackageLinks
		gate, dirs := vfs.NewGate(t.Path), []manifest.Path{""}
		for i := 0; i < min(len(dirs), maxLinkSearch); i++ {
			dir := filepath.Join(t.Path, string(dirs[i]))
			entries, _ := vfs.Pass(gate, "list", func() ([]os.DirEntry, error) { return os.ReadDir(dir) }, nil)
			for _, e := range entries {
				switch p := dirs[i].Join(e.Name()); {
				case e.Type().IsRegular(), p == manifest.MarkerDir, ignore.Match(p, true):
				case slices.Contains(ofPackage, p):
				case e.IsDir():
					dirs = append(dirs, p)
				default:
					if target := folderBehind(filepath.Join(dir, e.Name())); target != "" && !yield(p, target) {
						return
					}
				}
			}
		}
	}
}

// folderBehind returns the directory to which a link leads, or "" if there is none.
func folderBehind(link string) string {
	target, _ := vfs.Pass(vfs.NewGate(link), "stat", func() (string, error) {
		if info, err := os.Stat(link); err != nil || !info.IsDir() {
			return "", err
		}
		return filepath.EvalSymlinks(link)
	}, nil)
	return target
}
