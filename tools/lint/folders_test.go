package main

import (
	"os"
	"testing"
	"testing/fstest"
)

func TestFolderBreaches(t *testing.T) {
	root := t.TempDir()
	err := os.CopyFS(root, fstest.MapFS{
		mapPage:         {Data: []byte("| `syncer` | a tree |\n| `internal/kinds` | the products |\n")},
		"syncer/doc.go": {Data: []byte("//\trules  of a tree\n")},
	})
	if err != nil {
		t.Fatal(err)
	}

	for dir, want := range map[string]string{
		"syncer":                "",
		"syncer/rules":          "",
		"syncer/rules/inner":    "",
		"internal/kinds/beacon": "",
		"syncer/rule":           "its packages lacks rule",
		"internal/helpers":      "the folders lacks internal/helpers",
	} {
		got, err := folderBreaches(root, []pkg{{ImportPath: module + "/" + dir}})
		if err != nil {
			t.Fatal(err)
		}
		expect(t, got, want)
	}
}
