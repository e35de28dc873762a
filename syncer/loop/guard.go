package loop

import "github.com/gatesync/gatesync/manifest"

// isHeldBack reports whether a guard holds the disk's edit: an earlier note about the
// same state, or the rule for joiners.
func (l *Loop) isHeldBack(w *work, a Ancestor, d manifest.Entry, c manifest.Node) bool {
	n, noted := l.notes.get(w.path)
	if noted {
		switch n.Guard {
		case GuardUnread, GuardUnreadLost: // about files below it
		case GuardJoiner, GuardRecords:
			if !d.Absent() {
				l.note(w.path, Note{Guard: n.Guard, Why: n.Why, Entry: d, Base: c.Revision})
				return true
			}
		case GuardWrite, GuardRewritten:
			if n.Guard == GuardWrite && l.cfg.Edits == manifest.EditsRepaired {
				break
			}
			l.note(w.path, Note{Guard: n.Guard, Why: n.Why, Entry: d, Base: c.Revision})
			return true
		case GuardUnfit:
			if d.Absent() && c.Entry.IsLeaf() && l.cfg.Edits != manifest.EditsRepaired {
				// Whoever removes a link or a FIFO does not mean the file that was there before.
				l.note(w.path, Note{Guard: GuardHidden, Why: "something that cannot be replicated stood in its place, and was removed", Base: c.Revision})
				return true
			}
		case GuardMassDelete, GuardHidden, GuardRefused, GuardCheck, GuardLeft:
			if n.Guard != GuardLeft && l.cfg.Edits == manifest.EditsRepaired {
				break
			}
			if c.Entry.IsDir() && n.Guard == GuardMassDelete && !l.notes.hasHeldDeletion(w.path, l.view.Manifest) {
				break // it was held only because of its content
			}
			if (n.Guard == GuardLeft || n.Guard == GuardCheck) && w.dirToPropose {
				break // a file in it is to be proposed
			}
			if n.Entry.Same(d) && n.Base == c.Revision {
				return true
			}
		}
		l.forget(w.path)
	}
	if l.undecided(w, a, d, c) {
		return true
	}
	unknown := l.root.joiner() && (!l.cfg.Adopt || l.readOnly.closed()) || l.notes.unreadAbove(w.path) != ""
	if unknown && a.Entry.Absent() && !d.Absent() {
		l.note(w.path, Note{
			Guard: GuardJoiner, Why: "stood here before this directory became part of the cluster", Entry: d, Base: c.Revision,
		})
		return true
	}
	if l.mayBeEmptied(d) {
		why := "is empty after a restart of the machine, so a power cut may have damaged it"
		l.note(w.path, Note{Guard: GuardJoiner, Why: why, Entry: d, Base: c.Revision})
		return true
	}
	return false
}

// mayBeEmptied reports whether d is an empty file that no record can tell from the damage of a power
// cut. That is so in an approved root. After a restart such a root has ancestors and no followed revision.
func (l *Loop) mayBeEmptied(d manifest.Entry) bool {
	approved := l.root.takenOver || l.progress.followed == 0 && l.progress.floor > 0
	return approved && !l.progress.sameBoot && d.Kind == manifest.File && d.Size == 0
}

// holdUnseen applies the joiner's rule to a path that cannot be looked at now because
// a program keeps it busy.
func (l *Loop) holdUnseen(w *work) {
	if _, had := l.anc.Get(w.path); had {
		return
	}
	if l.root.refilling() {
		l.rulings[w.path] = Restore
		return
	}
	c, _ := l.view.Manifest.Get(w.path)
	above := l.notes.unreadAbove(w.path)
	if l.cfg.Adopt && !l.readOnly.closed() && !l.root.recovering() && above == "" {
		return
	}
	if l.root.recovering() || above == GuardUnreadLost {
		l.note(w.path, Note{Guard: GuardRecords, Why: "it could not be looked at, and this node's records of the tree were damaged", Base: c.Revision})
		return
	}
	l.note(w.path, Note{Guard: GuardJoiner, Why: "stood here before this directory became part of the cluster", Base: c.Revision})
}

// holdBack records why a guard holds a path, and ends the work on it.
func (l *Loop) holdBack(w *work, g Guard, why string, d manifest.Entry) {
	c, _ := l.view.Manifest.Get(w.path)
	l.note(w.path, Note{Guard: g, Why: why, Entry: d, Base: c.Revision})
	l.unqueue(w)
	w.news.pending = 0
	l.finish(w)
}

func (l *Loop) note(p manifest.Path, n Note) {
	n.Time = l.now.UnixNano()
	if old, ok := l.notes.get(p); ok {
		n.Time = old.Time
		if old == n {
			return
		}
	}
	l.notes.set(p, n)
	l.refusals.noted(p, n)
	if n.Guard.covers() {
		l.addCover(p)
	} else {
		l.dropCover(p)
	}
	l.emit(Remember{Path: p, Note: &n})
}

func (l *Loop) forget(p manifest.Path) {
	n, ok := l.notes.get(p)
	if !ok || l.notes.unreadDirs.has(p) {
		return
	}
	l.notes.drop(p)
	l.refusals.noted(p, Note{})
	l.emit(Remember{Path: p})
	l.dropCover(p)
	for dir := p.Dir(); dir != ""; dir = dir.Dir() {
		switch l.notes.at(dir).Guard { // the directory may have been held or left behind only because of p
		case GuardMassDelete:
			if n.Guard.mayHoldDeletion() {
				l.hint(dir)
			}
		case GuardLeft:
			l.rulings[dir] = Restore
			l.hint(dir)
		}
	}
}

// forgetUnless drops the note of a path that agrees again. It keeps the note of
// something that was left behind and still exists.
func (l *Loop) forgetUnless(p manifest.Path, d manifest.Entry) {
	if n, ok := l.notes.get(p); ok && n.Guard == GuardLeft && n.Entry.Same(d) && !d.Absent() {
		return
	}
	l.forget(p)
}

// undecided reports whether a path is held because the records are lost that knew
// whether the disk or the log is newer.
func (l *Loop) undecided(w *work, a Ancestor, d manifest.Entry, c manifest.Node) bool {
	n, noted := l.notes.get(w.path)
	noted = noted && n.Guard == GuardRecords
	lost := l.root.recovering() && a.Entry.Absent() && !l.root.refilling()
	lost = lost || a.Entry.Absent() && l.notes.unreadAbove(w.path) == GuardUnreadLost
	if !noted && !lost || l.rulings[w.path] != 0 {
		return false
	}
	l.note(w.path, Note{
		Guard: GuardRecords, Why: "it is not what is committed, and this node's records of the tree were damaged", Entry: d, Base: c.Revision,
	})
	return true
}
