package browse

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestASearchNeedsNoAccents(t *testing.T) {
	files := manifest.New()
	for _, p := range []manifest.Path{"Café.xml", "cafe\u0301-mac.xml", "cafe.xml", "cake.xml"} {
		files.Set(p, manifest.Node{Entry: manifest.Entry{Kind: manifest.File}})
	}

	for _, words := range []string{"cafe", "CAFÉ"} {
		if found := (Query{Words: words}).matchesIn("server", files); len(found) != 3 {
			t.Errorf("%q finds %v, want the three spellings", words, found)
		}
	}
}
