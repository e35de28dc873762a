package worktree

import (
	"fmt"
	"io/fs"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// listings is a root of which only these directories can be listed.
type listings struct {
	vfs.FS
	dirs map[manifest.Path][]vfs.Entry
}

func (l listings) ReadDir(dir manifest.Path) ([]vfs.Entry, error) {
	if entries, ok := l.dirs[dir]; ok {
		return entries, nil
	}
	return nil, fs.ErrPermission
}

func TestListerVisitsTreeAndAncestorsInPathOrder(t *testing.T) {
	file, dir := vfs.Stat{Kind: manifest.File}, vfs.Stat{Kind: manifest.Dir}
	root := listings{dirs: map[manifest.Path][]vfs.Entry{
		"":  {{Name: "b", Stat: dir}, {Name: "b.x", Stat: file}, {Name: "c", Stat: dir}, {Name: "d", Stat: file}},
		"b": {{Name: "new", Stat: file}, {Name: "same", Stat: file}},
	}}
	ancestors := loop.NewAncestorMap()
	for _, p := range []manifest.Path{"a", "b", "b/same", "b/z", "c", "c/hidden", "d", "d/below", "e"} {
		ancestors.Set(p, loop.Ancestor{Revision: 1})
	}
	var got []string
	closed := closedDirs{}
	l := Lister{List: func(dir manifest.Path) ([]vfs.Entry, error) { return closed.list(t.Context(), root, dir) }}
	l.Visit = func(p manifest.Path, st vfs.Stat, was loop.Ancestor) error {
		got = append(got, fmt.Sprint(p, " found:", st.Kind != 0, " known:", was.Revision != 0,
			" closed:", closed[p] != nil || closed.unlisted(p) != nil))
		return nil
	}
	want := []string{
		"a found:false known:true closed:false",
		"b found:true known:true closed:false",
		"b/new found:true known:false closed:false",
		"b/same found:true known:true closed:false",
		"b/z found:false known:true closed:false",
		"b.x found:true known:false closed:false",
		"c found:true known:true closed:true",
		"c/hidden found:false known:true closed:true",
		"d found:true known:true closed:false",
		"d/below found:false known:true closed:false",
		"e found:false known:true closed:false",
	}
	if err := l.Run("", ancestors); err != nil || !slices.Equal(got, want) {
		t.Errorf("visited %q, %v\nwant %q", got, err, want)
	}
}

func TestListerVisitsOnlyTheAncestorsBelowItsDirectory(t *testing.T) {
	ancestors := loop.NewAncestorMap()
	below := map[manifest.Path][]manifest.Path{}
	for i := range 5000 { // enough for several levels of the map
		dir := manifest.Path(fmt.Sprint("d", i))
		below[dir] = []manifest.Path{dir + "/a", dir + "/a/b", dir + "/c"}[:i%4]
		for _, p := range append([]manifest.Path{dir, dir + ".x"}, below[dir]...) {
			ancestors.Set(p, loop.Ancestor{Revision: 1})
		}
	}
	for dir, want := range below {
		var got []manifest.Path
		l := Lister{List: func(manifest.Path) ([]vfs.Entry, error) { return nil, nil }}
		l.Visit = func(p manifest.Path, _ vfs.Stat, _ loop.Ancestor) error {
			got = append(got, p)
			return nil
		}
		if err := l.Run(dir, ancestors); err != nil || !slices.Equal(got, want) {
			t.Fatalf("below %q: visited %q, %v; want %q", dir, got, err, want)
		}
	}
}
