package history_test

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/manifest"
)

// treeOf reads words like "d/" for a directory and "d/x=1" for a file.
func treeOf(words string) *manifest.Manifest {
	m := manifest.New()
	for word := range strings.FieldsSeq(words) {
		e := manifest.Entry{Kind: manifest.Dir, Mode: 0o755}
		name, content, isFile := strings.Cut(word, "=")
		if isFile {
			e = file(content).Entry
		}
		m.Set(manifest.Path(strings.TrimSuffix(name, "/")), manifest.Node{Entry: e})
	}
	return m
}

func applied(m *manifest.Manifest, changes []manifest.Committed) *manifest.Manifest {
	m = m.Clone()
	for _, ch := range changes {
		if m.Set(ch.Path, manifest.Node{Entry: ch.New}); ch.New.Absent() {
			m.Delete(ch.Path)
		}
	}
	return m
}

func TestRevert(t *testing.T) {
	for _, c := range []struct{ name, before, after, now, want, overwritten string }{
		{"later work stays", "a=1 b=1 k=1", "a=2 c=1 k=1", "a=2 c=1 k=2 n=1", "a=1 b=1 k=2 n=1", ""},
		{"an added directory goes", "", "d/ d/e/ d/e/x=1", "d/ d/e/ d/e/x=1", "", ""},
		{"an added directory has other files", "", "d/ d/x=1", "d/ d/x=1 d/y=1", "d/ d/y=1", ""},
		{"already undone", "a=1", "a=2 b=1", "a=1", "a=1", ""},
		{"changed again", "a=1", "a=2 b=1", "a=3 b=2", "a=1", "a b"},
		{"deleted since", "a=1", "a=2", "", "a=1", "a"},
		{"added again", "a=1", "", "a=2", "a=1", "a"},
		{"the directory is gone", "d/ d/x=1 d/y=1", "d/ d/y=1", "", "d/ d/x=1", ""},
		{"the directory is a file", "d/ d/x=1", "d/", "d=1", "d/ d/x=1", "d"},
		{"a file became a directory", "d=1", "d/ d/x=1", "d/ d/x=1", "d=1", ""},
		{"which has other files", "d=1", "d/ d/x=1", "d/ d/x=1 d/y=1", "d=1", "d/y"},
		{"an added file is a directory", "", "d=1", "d/ d/y=1", "", "d d/y"},
	} {
		now := treeOf(c.now)
		changes, overwritten := history.Revert(treeOf(c.before), treeOf(c.after), now)
		if wrong := history.Changes(applied(now, changes), treeOf(c.want)); len(wrong) > 0 {
			t.Errorf("%s: the result lacks %v", c.name, wrong)
		}
		var names []string
		for _, ch := range overwritten {
			names = append(names, string(ch.Path))
		}
		if got := strings.Join(names, " "); got != c.overwritten {
			t.Errorf("%s: overwrites %q, want %q", c.name, got, c.overwritten)
		}
	}
}

func drawTree(t *rapid.T, dir string) (words string) {
	for _, name := range []string{dir + "a", dir + "b"} {
		kind := rapid.SampledFrom([]string{"", "=1", "=2", "/", "/"}).Draw(t, name)
		if kind != "" {
			words += " " + name + kind
		}
		if kind == "/" && len(name) < 4 {
			words += drawTree(t, name+"/")
		}
	}
	return words
}

// The result is a well-formed tree, a second revert has nothing to do, and every file that is
// lost was either made by the reverted step or is named.
func TestRevertOfAnyTrees(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		before, after, now := treeOf(drawTree(t, "")), treeOf(drawTree(t, "")), treeOf(drawTree(t, ""))
		changes, overwritten := history.Revert(before, after, now)
		got := applied(now, changes)
		got.All(func(p manifest.Path, _ manifest.Node) bool {
			if p.Dir() != "" && !got.Entry(p.Dir()).IsDir() {
				t.Fatalf("%s has no directory", p)
			}
			return true
		})
		if again, _ := history.Revert(before, after, got); len(again) > 0 {
			t.Fatalf("a second revert changes %v", again)
		}
		named := applied(now, overwritten)
		for _, ch := range changes {
			made := ch.Old.Entry.Same(after.Entry(ch.Path)) && !ch.Old.Entry.Same(before.Entry(ch.Path))
			if ch.Old.Entry.IsLeaf() && !made && !named.Entry(ch.Path).Same(ch.New) {
				t.Fatalf("%s is lost without a word", ch.Path)
			}
		}
	})
}

func TestParseSpan(t *testing.T) {
	for typed, want := range map[string]history.Span{
		"7": {First: 7, Last: 7}, "1,200..1,234": {First: 1200, Last: 1234},
		"": {}, "0": {}, "7..": {}, "..7": {}, "9..7": {}, "7..now": {}, "1 hour ago": {}, "7...9": {},
	} {
		if got, err := history.ParseSpan(typed); got != want || (err != nil) != (want == history.Span{}) {
			t.Errorf("%q: %v, %v; want %v", typed, got, err, want)
		}
	}
}
