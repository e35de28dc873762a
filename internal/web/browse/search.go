package browse

import (
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/gatesync/gatesync/internal/base/nearest"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/manifest"
)

// Place is a path in a tree.
type Place struct {
	Tree string
	Path manifest.Path
}

// Named has the files that a name means. They may be deleted, held or ignored.
type Named map[Place]bool

// Query is what a person looks for.
type Query struct {
	Tree  string        // "": all
	Dir   manifest.Path // "": the whole tree
	Words string
	Named Named // what the words mean as a name
}

// Search returns the entries below a folder whose paths have all words of a query, in any case and with any accents,
// and the named files.
func (b Browser) Search(q Query, page int) (Listing, error) {
	trees := []string{q.Tree}
	if q.Tree == "" {
		trees = b.Trees()
	}

	var found []Place
	manifests := map[string]*manifest.Manifest{}
	for _, tree := range trees {
		m, err := b.folder(tree, q.Dir)
		if err != nil {
			return Listing{}, err
		}
		manifests[tree] = m
		found = slices.Concat(found, q.absentFrom(tree, m), q.matchesIn(tree, m))
	}

	l := Listing{Paging: Paginate(len(found), filesPerPage, page)}
	for _, f := range found[l.Paging.From:l.Paging.To] {
		item := Item{Tree: f.Tree, Path: f.Path}
		item.Node, _ = manifests[f.Tree].Get(f.Path)
		if item.Entry.Absent() {
			last, _ := b.Version(f.Tree, f.Path, 0)
			item.DeletedBy = last.Commit.Revision
		}
		l.Items = append(l.Items, item)
	}
	if len(found) == 0 {
		l.Nearest = nearestName(manifests, q)
	}
	return l, nil
}

// matchesIn returns the committed entries of a tree that fit.
func (q Query) matchesIn(tree string, m *manifest.Manifest) (found []Place) {
	words := slices.Compact(slices.Sorted(strings.FieldsSeq(withoutAccents(q.Words))))
	m.Under(q.Dir, func(p manifest.Path, _ manifest.Node) bool {
		folded := withoutAccents(string(p))
		lacksWord := slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(folded, w) })
		if at := (Place{tree, p}); q.Named[at] || !lacksWord {
			found = append(found, at)
		}
		return true
	})
	return found
}

// withoutAccents is text.Fold without the marks above and below Latin, Greek and Cyrillic letters, which not each keyboard has.
func withoutAccents(name string) string {
	return strings.Map(func(r rune) rune {
		if isAccent := '\u0300' <= r && r <= '\u036f'; isAccent {
			return -1
		}
		return r
	}, norm.NFD.String(text.Fold(name)))
}

// absentFrom returns the named files of a tree that are not committed now.
func (q Query) absentFrom(tree string, m *manifest.Manifest) (found []Place) {
	for at := range q.Named {
		isInScope := at.Tree == tree && (q.Dir == "" || at.Path.Under(q.Dir))
		if isInScope && m.Entry(at.Path).Absent() {
			found = append(found, at)
		}
	}
	slices.SortFunc(found, func(a, b Place) int { return manifest.Compare(a.Path, b.Path) })
	return found
}

func nearestName(manifests map[string]*manifest.Manifest, q Query) string {
	var names []string
	for _, m := range manifests {
		m.Under(q.Dir, func(p manifest.Path, _ manifest.Node) bool {
			names = append(names, kinds.AllNamesOf(p)...)
			return true
		})
	}
	slices.Sort(names) // of two that are equally near, always the same one wins
	return nearest.Word(q.Words, names)
}
