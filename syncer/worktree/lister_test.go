package worktree

import (
	"fmt"
	"io/fs"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/vfs"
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
	l := lister{ctx: t.Context(), root: root}
	l.visit = func(p manifest.Path, st vfs.Stat, was loop.Ancestor) error {
		got = append(got, fmt.Sprint(p, " found:", st.Kind != 0, " known:", was.Revision != 0, " closed:", l.closed[p] != nil || l.unlisted(p) != nil))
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
	if err := l.run(ancestors); err != nil || !slices.Equal(got, want) {
		t.Errorf("visited %q, %v\nwant %q", got, err, want)
	}
}
