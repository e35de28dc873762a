package loop

import (
	"iter"

	"github.com/gatesync/gatesync/manifest"
)

// noteIndex answers questions about the notes without reading all of them. After a mass deletion
// each file has one.
type noteIndex struct {
	paths   pathQueue
	unknown int      // notes about what the cluster has never seen
	sum     *noteSum // nil: it may have changed
}

func newNoteIndex() noteIndex { return noteIndex{paths: newPathQueue(manifest.Order{})} }

func (x *noteIndex) add(p manifest.Path, n Note) {
	x.sum = nil
	if x.paths.add(p); n.Guard.holdsUnknown() {
		x.unknown++
	}
}

func (x *noteIndex) drop(p manifest.Path, n Note) {
	x.sum = nil
	if x.paths.drop(p); n.Guard.holdsUnknown() {
		x.unknown--
	}
}

func (g Guard) holdsUnknown() bool { return g == GuardJoiner || g == GuardRecords || g.IsUnread() }

// notesUnder returns the notes strictly below dir, in path order. They must not change meanwhile.
func (l *Loop) notesUnder(dir manifest.Path) iter.Seq2[manifest.Path, Note] {
	return func(yield func(manifest.Path, Note) bool) {
		l.noted.paths.tree.Ascend(queued{path: dir}, func(at queued) bool {
			return at.path == dir || at.path.Under(dir) && yield(at.path, l.notes[at.path])
		})
	}
}
