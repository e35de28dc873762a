package fullpath

import (
	"cmp"
	"errors"
	"os"
	"testing"
)

func TestTrim(t *testing.T) {
	dir := t.TempDir()
	tree, link, nested := dir+"/tree", dir+"/link", dir+"/nested"
	err := errors.Join(os.MkdirAll(tree+"/ssl", 0o755), os.MkdirAll(nested+nested, 0o755),
		os.Symlink("tree", link), os.Symlink("tree/ssl", dir+"/keys"))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ root, pattern, want string }{
		{tree, tree + "/a.key", "/a.key"},
		{tree, "!" + tree + "//ssl/**/*.{a,b}", "!/ssl/**/*.{a,b}"},
		{tree, link + "/logs/", "/logs/"},
		{link, tree + "/a", "/a"},
		{link + "/new", tree + "/new/a", "/a"},
		{tree, dir + "/keys/a", "/ssl/a"},
		{tree, tree + "/", "/*"},
		{tree, tree + "2/a", ""},
		{tree, "/ssl/a.key", ""},
		{tree, tree[1:] + "/a", ""},
		{"/conf", "/conf/", ""},
		{nested, nested + "/a", ""},
	} {
		if got, ok := Trim(c.pattern, "", c.root); got != cmp.Or(c.want, c.pattern) || ok != (c.want != "") {
			t.Errorf("%+v: got %q, %t", c, got, ok)
		}
	}
}
