package api

import (
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/manifest"
)

func TestASearchForANameReadsOnlyWhatHasChanged(t *testing.T) {
	const count = 500
	files, contents, reads := manifest.New(), map[manifest.Digest]string{}, 0
	put := func(p manifest.Path, name string) manifest.Digest {
		content := fmt.Sprintf(`<api name=%q/>`, name)
		digest := manifest.DigestOf([]byte(content))
		contents[digest] = content
		files.Set(p, manifest.Node{Entry: manifest.Entry{Kind: manifest.File, Size: int64(len(content)), Digest: digest}})
		return digest
	}
	open := func(d manifest.Digest) (io.ReadCloser, error) {
		reads++
		if contents[d] == "" {
			return nil, fs.ErrNotExist
		}
		return io.NopCloser(strings.NewReader(contents[d])), nil
	}

	var d definitions
	want := func(name string, wantReads int, found ...manifest.Path) {
		t.Helper()
		reads = 0
		got := d.find(definitionSearch{tree: "t", files: files, naming: kinds.Naming(), open: open, names: []string{name}})
		if reads != wantReads || !slices.Equal(got, found) {
			t.Errorf("%s: %q after %d reads, want %q after %d", name, got, reads, found, wantReads)
		}
	}

	for i := range count {
		put(manifest.Path(fmt.Sprint(i, ".xml")), fmt.Sprint("Shop", i))
	}
	want("shop7", count, "7.xml")
	want("Shop8", 0, "8.xml")

	put("7.xml", "Orders")
	want("Shop7", 1)

	delete(contents, put("absent.xml", "Elsewhere"))
	want("Orders", 1, "7.xml", "absent.xml")
}
