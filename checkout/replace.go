package checkout

import (
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// fileKey is what two files of a copy must share for one to be renamed to the other.
type fileKey struct {
	digest manifest.Digest
	mode   fs.FileMode
}

func keyOf(e manifest.Entry) fileKey { return fileKey{e.Digest, modeOf(e)} }

// replace removes the paths that are gone, and makes the new ones. It renames a file that has only moved.
// Both lists are in path order.
func (c *Copy) replace(from, to *manifest.Manifest, gone, news []manifest.Path, open func(manifest.Digest) (io.ReadCloser, error)) error {
	wanted := map[fileKey]int{}
	for i := 0; i < len(news) && len(gone) > 0; i++ {
		if e := to.Entry(news[i]); e.Kind == manifest.File {
			wanted[keyOf(e)]++
		}
	}
	sources := map[fileKey][]manifest.Path{}
	var emptied []manifest.Path
	for _, p := range slices.Backward(gone) { // a directory after what is in it
		switch e, free := from.Entry(p), !inTheWay(p, to); {
		case free && e.IsDir():
			emptied = append(emptied, p)
		case free && e.Kind == manifest.File && len(sources[keyOf(e)]) < wanted[keyOf(e)]:
			sources[keyOf(e)] = append(sources[keyOf(e)], p)
		default:
			if err := c.root.Remove(string(p)); err != nil {
				return err
			}
		}
	}
	for _, p := range news {
		e := to.Entry(p)
		err := e.ValidateAt(p)
		if old := sources[keyOf(e)]; err == nil && e.Kind == manifest.File && len(old) > 0 {
			sources[keyOf(e)], err = old[1:], c.root.Rename(string(old[0]), string(p))
		} else if err == nil {
			err = c.put(p, e, open)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	for _, p := range emptied {
		if err := c.root.Remove(string(p)); err != nil {
			return err
		}
	}
	return nil
}

// inTheWay reports whether a tree has another entry at an old path, or no directory in the place of one above it.
func inTheWay(p manifest.Path, to *manifest.Manifest) bool {
	for at := p; at != ""; at = at.Dir() {
		if e := to.Entry(at); !e.Absent() {
			return at == p || !e.IsDir()
		}
	}
	return false
}
