package api

import (
	"testing"

	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

func TestOnlyANewLaterVersionOutranksAPinnedOne(t *testing.T) {
	file, folder := manifest.Entry{Kind: manifest.File}, manifest.Entry{Kind: manifest.Dir}
	files := manifest.New()
	files.Set("shop##9.war", manifest.Node{Entry: file})

	for _, c := range []struct {
		path manifest.Path
		new  manifest.Entry
		want manifest.Path
	}{
		{"shop##2.war", file, "shop"},
		{"shop##2", folder, "shop"},
		{"pay##6.war", file, "pay##5"},
		{"pay##4.war", file, ""},
		{"shop.war", file, ""},
		{"wiki##2.war", file, ""},
		{"shop##2.txt", file, ""},
		{"shop##9.war", file, ""},
		{"shop##9.war", manifest.Entry{}, ""},
	} {
		changes := []manifest.Change{{Path: c.path, New: c.new}}
		if _, got := findOutranking(kinds.Named("tomcat").(kind.Versioning), []manifest.Path{"pay##5", "shop"}, files, changes); got != c.want {
			t.Errorf("%s outranks %q, want %q", c.path, got, c.want)
		}
	}
}
