package up

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"testing/fstest"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
)

func TestPreviewOfChangedKindsAndLinks(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.CopyFS(dir, fstest.MapFS{"d": {}, "f/deep/in": {}, "own/x": {}}),
		os.Symlink(t.TempDir(), dir+"/out"), os.Symlink(dir+"/own/x", dir+"/link")); err != nil {
		t.Fatal(err)
	}
	files := map[manifest.Path]manifest.Entry{"d/x": {Kind: manifest.File}, "f": {Kind: manifest.File}}
	p, err := compare(config.Tree{Path: dir}, nil, files)
	if got := fmt.Sprint(p.Replaced, p.Added, p.Held); err != nil || got != "[d f/deep/in] [d/x f] [link own/x]" {
		t.Errorf("%s, %v", got, err)
	}
}
