package worktree

import (
	"path"
	"slices"
	"strconv"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/vfs"
	"github.com/gatesync/gatesync/xmlmeaning"
)

// maxArtifactSize is the largest size of an artifact whose meaning is compared.
const maxArtifactSize = 4 << 20

// refusal finds out whether a changed or missing artifact looks like the work of a gateway
// that has refused the version of the ancestor.
func (t *Tree) refusal(root vfs.FS, at loop.LookAt, obs loop.Observation) loop.Refusal {
	was := at.Was.Entry
	if t.cfg.Earlier == nil || was.Kind != manifest.File || path.Ext(at.Path.Base()) != ".xml" {
		return 0
	}
	var how loop.Refusal
	switch {
	case obs.Result == loop.Seen && obs.Entry.Kind == manifest.File && !obs.Entry.SameContent(was):
		if how = t.setBack(at.Path, was, obs.Entry); how == 0 {
			return 0
		}
	case obs.Result != loop.Gone:
		return 0
	}
	if backedUp(root, at.Path, at.Was.Stamp) {
		return loop.BackedUp
	}
	return how
}

// backedUp reports whether the file that the ancestor knows has got a name for backups:
// X.xml.back, X.xml.1.back and so on.
func backedUp(root vfs.FS, p manifest.Path, was loop.Stamp) bool {
	name := p + ".back"
	for n := 1; ; n++ {
		st, err := root.Lstat(name)
		if err != nil {
			return false
		}
		if st.Kind == manifest.File && st.Ino == was.Ino && st.Size == was.Size && st.MTime == was.MTime {
			return true
		}
		name = p + manifest.Path("."+strconv.Itoa(n)+".back")
	}
}

// setBack compares a file with earlier versions, by its bytes and by its meaning. A file that
// still means the same as the version before it was only formatted.
func (t *Tree) setBack(p manifest.Path, was, is manifest.Entry) loop.Refusal {
	earlier := t.cfg.Earlier(p)
	if slices.ContainsFunc(earlier, is.SameContent) {
		return loop.SetBack
	}
	now, ok := t.meaning(is)
	if !ok {
		return 0
	}
	if before, ok := t.meaning(was); ok && before == now {
		return 0
	}
	for _, e := range earlier {
		if meaning, ok := t.meaning(e); ok && meaning == now {
			return loop.Reprinted
		}
	}
	return 0
}

// meaning returns the canonical form of an entry's XML. It returns false if the content is not
// stored here, or is not XML.
func (t *Tree) meaning(e manifest.Entry) (string, bool) {
	if e.Size > maxArtifactSize {
		return "", false
	}
	r, err := t.cfg.Blobs.Open(e.Digest)
	if err != nil {
		return "", false
	}
	defer r.Close()
	meaning, err := xmlmeaning.Of(r)
	return meaning, err == nil
}
