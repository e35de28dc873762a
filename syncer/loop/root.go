package loop

import (
	"github.com/gatesync/gatesync/manifest"
)

// rootGone voids all looks and stops all work until the root is back.
func (l *Loop) rootGone(why string) {
	if l.rootLost == why {
		return
	}
	l.rootLost = why
	l.scanned = false
	l.note("", Note{Guard: GuardRoot, Why: why})
	l.works.each(func(w *work) bool {
		if w.state == looking || w.seen() {
			l.lookNow(w)
		}
		return true
	})
	l.deletions.void()
	l.removals.clear()
}

func (l *Loop) rootFound(fresh, aside bool) {
	if l.rootLost == "" && !fresh {
		return
	}
	l.rootLost = ""
	l.scanned = false
	l.forget("")
	if fresh {
		l.rooted, l.otherRoot = false, true
		l.state.Begun, l.begun = false, nil
		l.state.Joiner, l.state.Aside, l.joined = true, aside, false
		l.refill = l.refill || aside
		clear(l.deletions.arrivals)
		l.dropAncestors()
		l.knownMount()
		l.takeover = l.takeover && !aside
		if l.takeover && l.view.Tree != "" {
			l.takeOver()
		}
	} else { // it came back by itself
		l.refill, l.takeover = l.state.Joiner && l.state.Aside, false
	}
	l.emit(Rescan{})
}

// dropAncestors makes every file on the disk unknown. After a new marker, a missing
// file is no deletion.
func (l *Loop) dropAncestors() {
	var updates []Update
	l.anc.All(func(p manifest.Path, _ Ancestor) bool {
		updates = append(updates, Update{Path: p})
		return true
	})
	if len(updates) > 0 {
		l.emit(Record{Updates: updates})
	}
	l.anc, l.noted.sum = NewAncestorMap(), nil
	l.changedDirs.all()
	clear(l.volumes)
	l.floor, l.told, l.placed, l.state.Followed, l.state.Reached = 0, 0, 0, 0, 0
	l.works.each(func(w *work) bool {
		w.news.chain, w.witness.here, w.witness.looked, w.witness.missed = nil, false, false, false
		w.otherRoot = w.state == proposed || w.state == applying
		return true
	})
	l.view.Manifest.All(func(p manifest.Path, _ manifest.Node) bool {
		l.works.ensure(p).news.pending = 1 // the new root has no revision yet
		return true
	})
}

// takeOver records the newest revision as agreed with a root that an operator has
// approved. Differences from it are then edits and deletions by this node.
func (l *Loop) takeOver() {
	var updates []Update
	l.changedDirs.all()
	l.noted.sum = nil
	l.view.Manifest.All(func(p manifest.Path, n manifest.Node) bool {
		a := Ancestor{Entry: n.Entry, Revision: n.Revision, Author: n.Author, Stamp: Stamp{Racy: true}}
		l.anc.set(p, a, l.view.Manifest.Node(p))
		updates = append(updates, Update{Path: p, Ancestor: &a})
		return true
	})
	if len(updates) > 0 {
		l.emit(Record{Updates: updates})
	}
	l.emit(Joined{})
	l.state.Joiner, l.state.Lost, l.state.Aside, l.joined = false, false, false, false
	l.takeover, l.takenOver = false, true
}

// HasRoot reports whether the loop works in the root.
func (l *Loop) HasRoot() bool { return l.rootLost == "" }
