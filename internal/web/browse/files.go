package browse

import (
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/nearest"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/manifest"
)

// filesPerPage is how many entries a Listing has.
const filesPerPage = 100

// Item is an entry of a Listing.
type Item struct {
	Tree string
	Path manifest.Path
	// In the list of a folder, a directory has the size of all below it, and the newest revision there.
	manifest.Node
	Files int // below a directory
}

// Listing is a page of the entries of a folder, or of the results of a search.
type Listing struct {
	Items  []Item
	Paging Paging
	// Nearest is the name that was probably meant by a search without a result. It may be "".
	Nearest string
}

func (b Browser) folder(tree string, dir manifest.Path) (*manifest.Manifest, error) {
	v, err := b.view(tree)
	if err == nil && dir != "" && !v.Manifest.Entry(dir).IsDir() {
		err = notFound("Tree %s has no folder %s.", text.Name(tree), text.Name(string(dir)))
	}
	return v.Manifest, err
}

// List returns the committed entries of a folder, directories first.
func (b Browser) List(tree string, dir manifest.Path, page int) (Listing, error) {
	m, err := b.folder(tree, dir)
	if err != nil {
		return Listing{}, err
	}
	var dirs []Item
	var files []manifest.Path
	m.Under(dir, func(p manifest.Path, n manifest.Node) bool {
		switch last := len(dirs) - 1; {
		case last >= 0 && p.Under(dirs[last].Path): // a manifest lists the content of a directory right after it
			d := &dirs[last]
			if !n.Entry.IsDir() {
				d.Files++
				d.Entry.Size += n.Entry.Size
			}
			if n.Revision > d.Revision {
				d.Revision, d.Author = n.Revision, n.Author
			}
		case n.Entry.IsDir():
			dirs = append(dirs, Item{Tree: tree, Path: p, Node: n})
		default:
			files = append(files, p)
		}
		return true
	})
	l := Listing{Paging: Paginate(len(dirs)+len(files), filesPerPage, page)}
	for i := l.Paging.From; i < l.Paging.To; i++ {
		if i < len(dirs) {
			l.Items = append(l.Items, dirs[i])
			continue
		}
		p := files[i-len(dirs)]
		n, _ := m.Get(p)
		l.Items = append(l.Items, Item{Tree: tree, Path: p, Node: n})
	}
	return l, nil
}

// Search returns the entries below a folder whose paths have all words of a query, in any case, and the files of
// the API with that name. Without a tree, it searches all trees.
func (b Browser) Search(tree string, dir manifest.Path, query string, page int) (Listing, error) {
	trees := []string{tree}
	if tree == "" {
		trees = b.Trees()
	}
	words := slices.Compact(slices.Sorted(strings.FieldsSeq(strings.ToLower(query))))
	type match struct {
		tree int
		path manifest.Path
	}
	var found []match
	manifests := make([]*manifest.Manifest, len(trees))
	for i, name := range trees {
		var err error
		if manifests[i], err = b.folder(name, dir); err != nil {
			return Listing{}, err
		}
		named := b.FilesOfAPI(name, query)
		manifests[i].Under(dir, func(p manifest.Path, _ manifest.Node) bool {
			lower := strings.ToLower(string(p))
			if named[p] || !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(lower, w) }) {
				found = append(found, match{i, p})
			}
			return true
		})
	}
	l := Listing{Paging: Paginate(len(found), filesPerPage, page)}
	for _, f := range found[l.Paging.From:l.Paging.To] {
		n, _ := manifests[f.tree].Get(f.path)
		l.Items = append(l.Items, Item{Tree: trees[f.tree], Path: f.path, Node: n})
	}
	if len(found) == 0 {
		l.Nearest = nearestName(manifests, dir, query)
	}
	return l, nil
}

// FilesOfAPI returns the files that the APIs with a name have or can have in a tree.
func (b Browser) FilesOfAPI(tree, name string) map[manifest.Path]bool {
	view, isKnown := b.View(tree)
	if !isKnown || name == "" {
		return nil
	}

	var files []manifest.Path
	for p := range view.Manifest.All {
		if kinds.IsNamed(p, name) {
			files = append(files, p)
			files = append(files, kinds.PossibleParts(p)...)
		}
	}
	return lists.Set(files)
}

func nearestName(manifests []*manifest.Manifest, dir manifest.Path, typed string) string {
	var names []string
	for _, m := range manifests {
		m.Under(dir, func(p manifest.Path, _ manifest.Node) bool {
			names = append(names, kinds.AllNamesOf(p)...)
			return true
		})
	}
	return nearest.Word(typed, names)
}
