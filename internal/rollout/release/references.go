package release

import (
	"io"
	"strings"

	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// maxConfigSize is the size above which a file is not taken for a gateway's configuration.
const maxConfigSize = 1 << 20

// references finds the absolute paths in a tree's files that matter to a check. It reads only the
// files that have changed since the last update. One goroutine at a time uses it.
type references struct {
	path  string // of the tree
	read  *manifest.Manifest
	files map[manifest.Path]fileReferences // only those that have any
}

type fileReferences struct {
	tree   bool // the file names something in the tree by its absolute path
	writes []kind.Write
}

func (r *references) update(m *manifest.Manifest, content func(manifest.Digest) (io.ReadCloser, error)) {
	if r.read == nil {
		r.read, r.files = manifest.New(), map[manifest.Path]fileReferences{}
	}
	var changes []manifest.Change
	known := map[manifest.Digest]fileReferences{} // content that has only moved is not read again
	manifest.Diff(r.read, m, func(p manifest.Path, was, is manifest.Node) {
		if was.Entry.HasContent() {
			known[was.Entry.Digest] = r.files[p]
		}
		delete(r.files, p)
		if is.Entry.HasContent() && is.Entry.Size <= maxConfigSize {
			changes = append(changes, manifest.Change{Path: p, New: is.Entry})
		}
	})
	complete := true
	for _, c := range changes {
		found, moved := known[c.New.Digest]
		if !moved {
			text, err := readAll(content(c.New.Digest))
			found, complete = referencesIn(text, r.path), complete && err == nil
		}
		if found.tree || len(found.writes) > 0 {
			r.files[c.Path] = found
		}
	}

	r.read = m
	if !complete {
		r.read = manifest.New()
	}
}

func readAll(from io.ReadCloser, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer from.Close()
	return io.ReadAll(from)
}

// referencesIn leaves out comments that begin with #.
func referencesIn(text []byte, tree string) (found fileReferences) {
	writers := kinds.Writers()
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		found.tree = found.tree || strings.Contains(line, tree+"/")
		for _, gateway := range writers {
			found.writes = append(found.writes, gateway.NamedWrites(line)...)
		}
	}
	return found
}

// firstToTree returns the first file that names the tree's own path, or "".
func (r *references) firstToTree() (first manifest.Path) {
	for p, f := range r.files {
		if f.tree && (first == "" || p < first) {
			first = p
		}
	}
	return first
}
