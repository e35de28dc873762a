package loop

import (
	"fmt"

	"github.com/gatesync/gatesync/manifest"
)

// A cover is something at the path of a committed directory that hides what the
// log has below it: a link that leads out of the tree, a FIFO, a socket, or
// another file system than the one that was agreed on. The files below a cover
// are missing because they cannot be seen, so their absence is no deletion. They
// are held, however few they are, until they can be seen again or an operator
// approves or restores them.

// covers reports whether a note with this guard is about a cover.
func (g Guard) covers() bool { return g == GuardUnfit || g == GuardVolume }

// mayHoldDeletion reports whether a guard may hold the deletion of what it is about.
func (g Guard) mayHoldDeletion() bool {
	return g == GuardMassDelete || g == GuardHidden || g == GuardCheck || g == GuardRejected || g.IsEdit()
}

// SameVolume reports whether two looks at a directory found the same file system
// mounted on it, or none. UnknownVolume equals every other mounted one.
func (s Stamp) SameVolume(o Stamp) bool {
	unknown := s.Volume == UnknownVolume || o.Volume == UnknownVolume
	return s.Volume == o.Volume || unknown && s.Volume != 0 && o.Volume != 0
}

// addCover records that a cover was found at dir. Paths below it that are being
// worked on are decided again, and missing ones are looked at without a delay.
func (l *Loop) addCover(dir manifest.Path) {
	if l.notes.covers.has(dir) {
		return
	}
	l.notes.covers.add(dir)
	l.works.under(dir, func(w *work) bool {
		if w.state == lookDue {
			l.lookNow(w)
		} else {
			l.ready.add(w.path)
		}
		return true
	})
}

// dropCover records that the cover at dir is gone. Everything that it hid is
// looked at again.
func (l *Loop) dropCover(dir manifest.Path) {
	if !l.notes.covers.has(dir) {
		return
	}
	l.notes.covers.drop(dir)
	var hidden []manifest.Path
	for p, n := range l.notes.under(dir) {
		if n.Guard == GuardHidden {
			hidden = append(hidden, p)
		}
	}
	for _, p := range hidden {
		l.hint(p)
	}
}

// holdHidden ends the work on a path below a cover, and reports whether it did.
// Differences from the log are held. Nothing is recorded as agreed, because
// another file may come back when the cover goes.
func (l *Loop) holdHidden(w *work, d manifest.Entry, c manifest.Node) bool {
	cover, covered := l.notes.coverAbove(w.path)
	if !covered || l.rulings[w.path] == Approve || l.rulings[w.path] == Restore && l.rulings[cover] != 0 {
		return false
	}
	switch {
	case w.assumed():
		l.lookNow(w)
	case d.Same(c.Entry):
		w.news.pending = 0
		if !l.notes.at(w.path).Guard.asks() {
			l.forget(w.path)
		}
		l.finish(w)
	default:
		l.holdBack(w, GuardHidden, fmt.Sprintf("%q above it is held: %s", cover, l.notes.at(cover).Why), d)
	}
	return true
}

// holdVolume holds a directory on which another file system is mounted than was
// agreed on, and reports whether it did. The directory may be gone together with its
// volume, as in a container that was made anew without it.
func (l *Loop) holdVolume(w *work, a Ancestor, d manifest.Entry, c manifest.Node, found Stamp) bool {
	if !d.IsDir() && !(d.Absent() && c.Entry.IsDir()) {
		return false
	}
	if !w.seen() || !a.Entry.IsDir() || found.SameVolume(a.Stamp) || l.rulings[w.path] != 0 || l.root.takenOver {
		return false
	}
	why := "another file system is mounted here than before"
	switch {
	case found.Volume == 0:
		why = "the file system that was mounted here is not mounted"
	case a.Stamp.Volume == 0:
		why = "a file system was mounted over this directory"
	}
	first := !l.notes.covers.has(w.path)
	l.note(w.path, Note{Guard: GuardVolume, Why: why})
	if first {
		l.hintBelow(w)
	}
	w.news.pending = 0
	l.finish(w)
	return true
}

// holdMount holds a file that differs from the log because a single file was mounted over
// it, or is not mounted any more, and reports whether it did. What is found there now was not
// edited. If another file is mounted than before, that is an edit: editors and container
// platforms replace the file that they mount.
func (l *Loop) holdMount(w *work, a Ancestor, d manifest.Entry, c manifest.Node, found Stamp) bool {
	if !w.seen() || a.Entry.Kind != manifest.File || d.IsDir() || d.Same(a.Entry) || d.Same(c.Entry) || !c.Entry.IsLeaf() {
		return false
	}
	if l.rulings[w.path] != 0 || l.root.takenOver || l.cfg.Edits == manifest.EditsRepaired {
		return false
	}
	known := l.progress.mountsKnown && a.Stamp.CTime != 0 // otherwise the stamp is of no look
	switch {
	case a.Stamp.Volume != 0 && found.Volume == 0:
		l.holdBack(w, GuardHidden, "the file that was mounted here is not mounted", d)
	case a.Stamp.Volume == 0 && found.Volume != 0 && known:
		l.holdBack(w, GuardHidden, "a file was mounted over this one", d)
	default:
		return false
	}
	return true
}

// volumeAbove returns the nearest directory above p that has a file system of its own.
func (l *Loop) volumeAbove(p manifest.Path) Volume {
	if len(l.volumes) == 0 {
		return Volume{}
	}
	for dir := p.Dir(); dir != ""; dir = dir.Dir() {
		if l.volumes.has(dir) {
			a, _ := l.anc.Get(dir)
			return Volume{Dir: dir, Stamp: a.Stamp}
		}
	}
	return Volume{}
}

// acceptVolumes ends the hold on a directory with another file system once
// everything below it was looked at and nothing differs from the log.
func (l *Loop) acceptVolumes() {
	if len(l.notes.covers) == 0 || !l.mayAct() {
		return
	}
	for _, dir := range l.notes.covers.sorted() {
		if l.notes.at(dir).Guard == GuardVolume && l.works.get(dir) == nil && !l.hidesAnything(dir) {
			l.rulings[dir] = Approve
			l.hint(dir)
		}
	}
}

// hidesAnything reports whether something below a cover is held, or is still
// being worked on.
func (l *Loop) hidesAnything(cover manifest.Path) (hides bool) {
	l.works.under(cover, func(*work) bool { hides = true; return false })
	if hides {
		return true
	}
	for _, n := range l.notes.under(cover) {
		if n.Guard == GuardHidden {
			return true
		}
	}
	return false
}

// overrules reports whether an operator has decided about something that cannot
// be replicated and stands where the log has an entry. Approve deletes that entry.
// Restore puts it back, and only a link can be moved out of its way.
func (l *Loop) overrules(w *work) bool {
	if l.view.Manifest.Entry(w.path).Absent() {
		return false
	}
	switch l.rulings[w.path] {
	case Approve:
		return true
	case Restore:
		if w.obs.Entry.Kind == manifest.Symlink {
			link := *w.obs
			link.Result, w.obs = Seen, &link
			return true
		}
	}
	return false
}

// approvedHidden reports whether an operator has approved what was hidden, knowing the committed
// entry. Then the disk's side wins, although another node may have changed the path meanwhile.
func (l *Loop) approvedHidden(w *work, c manifest.Node) bool {
	n := l.notes.at(w.path)
	return l.rulings[w.path] == Approve && n.Guard == GuardHidden && n.Base == c.Revision
}

// lookAbove looks once at each directory above the missing files before they are
// judged, and reports whether such a look has begun. A directory that was replaced
// by something else, or on which nothing is mounted any more, hides its files
// (cover.go), and its own event may be late.
func (l *Loop) lookAbove() (begun bool) {
	b := &l.deletions
	for _, p := range b.candidates.sorted() {
		for dir := p.Dir(); dir != "" && !b.above.has(dir) && !b.candidates.has(dir); dir = dir.Dir() {
			b.above.add(dir)
			if w := l.works.get(dir); w == nil || w.assumed() {
				l.hint(dir)
				begun = true
			}
		}
	}
	return begun
}
