package client

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
)

// checkMirrors refuses a publish with --delete that names no directory, or one without files.
func (p *publisher) checkMirrors() error {
	if len(p.mirrors) == 0 {
		return errors.New("--delete needs a directory to compare with: name one, or . for the whole source directory")
	}
	for _, dir := range p.mirrors {
		inside := func(f sourceFile) bool {
			return f.info.Mode().Type() != fs.ModeDir && (dir.path == "" || f.path.Under(dir.path))
		}
		if !p.Force && !slices.ContainsFunc(p.files, inside) {
			return fmt.Errorf("nothing was committed: %s has no file to publish; add --force to empty its folder in the tree",
				text.Path(dir.name))
		}
	}
	return nil
}

// clearFolder removes a path and everything below it from a manifest. The empty path is the root.
func clearFolder(m *manifest.Manifest, dir manifest.Path) {
	var below []manifest.Path
	m.Under(dir, func(p manifest.Path, _ manifest.Node) bool { below = append(below, p); return true })
	for _, p := range append(below, dir) {
		m.Delete(p)
	}
}

// guardDeletions asks the deletion guard about what --delete removes, because a wrong source directory
// would empty the gateways. Paths that --remove names are not judged.
func (p *publisher) guardDeletions(is, want *manifest.Manifest) error {
	is, want = is.Clone(), want.Clone()
	for _, named := range p.in.Paths {
		clearFolder(is, named)
	}
	change := deletions.Between(is, want)
	if len(change.Missing) == 0 {
		return nil
	}
	for _, f := range p.files {
		e := want.Entry(f.path)
		if !e.IsLeaf() || is.Entry(f.path).IsLeaf() && e.Size > 0 {
			continue
		}
		e, err := f.entry(e) // with its digest, so that a moved file is no loss, and an emptied one is no original
		if err != nil {
			return err
		}
		want.Set(f.path, manifest.Node{Entry: e})
	}
	change = deletions.Between(is, want)
	if !deletions.Judge(cmp.Or(p.MaxDelete[p.in.Tree], manifest.DefaultDeleteLimit()), change).Hold {
		return nil
	}
	what := fmt.Sprintf("--delete would delete %s of the tree's %s, including %s", text.Count(len(change.Missing)),
		text.Plural(len(change.Missing)+change.Kept, "file"), text.Path(string(change.Missing[0].Path)))
	if p.Preview {
		p.daemon.Notice("the deletion guard would refuse this without --force, because " + what)
		return nil
	}
	return fmt.Errorf("nothing was committed: %s; list them with --dry-run, and add --force if that is intended", what)
}
