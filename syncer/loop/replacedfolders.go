package loop

import (
	"math"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// This file makes one revision of a folder that is moved onto the name of a committed one. It is read like a new
// folder (foundfolders.go). Then one batch takes its edits, big files and deletions, and the folders that were moved with it.

// replacedFolders has those that are read and not proposed yet.
type replacedFolders struct {
	tops  pathSet
	until time.Time // their batch waits no longer for paths that are not queued
}

// findReplacedFolder returns the record of a directory that has just appeared, or nil if it replaces none that this node had.
func (l *Loop) findReplacedFolder(dir manifest.Path) *foundFolder {
	mayBeCommitted := l.view.Tree == "" || l.view.Manifest.Entry(dir).IsDir() // the first scan may end before the log is read
	if !l.anc.hasDir(dir) || !mayBeCommitted || l.isNeverFound(dir) {
		return nil
	}
	if f := atOrAbove(l.found.byTop, dir); f != nil {
		return f
	}

	f := l.found.add(dir, l.now)
	f.isReplaced = true
	return f
}

// swappedFolderOf returns the replaced folder with which a path has come or gone, or "".
func (l *Loop) swappedFolderOf(p manifest.Path) manifest.Path {
	if folder := atOrAbove(l.found.byTop, p); folder != nil && folder.isReplaced {
		return folder.top
	}
	if e := l.outbox.Edit(p); e != nil {
		return e.SwappedIn
	}
	return ""
}

// isInReplacedFolder keeps a deletion back until the files that replace the folder are read.
func isInReplacedFolder(f waitFacts) (wait, bool) {
	folder := atOrAbove(f.found.byTop, f.w.path)
	return wait{}, folder != nil && folder.isReplaced && f.proposals.removals.has(f.w.path)
}

// awaitsReplaced reports whether a folder has appeared together with a replaced one that is not complete yet.
// It may be the old version under another name, which would take the deletions of that one along.
func (l *Loop) awaitsReplaced(f *foundFolder, incomplete []*foundFolder) bool {
	for _, other := range incomplete {
		if other.since.Sub(f.since).Abs() <= l.cfg.Settle {
			return true
		}
	}
	return false
}

// mayProposeReplaced reports whether the batch of the replaced folders can be built, and would have all their paths.
func (l *Loop) mayProposeReplaced() bool {
	if !l.proposals.laneFree(l.view.Last()) {
		return false
	}
	if !l.now.Before(l.replaced.until) {
		return true
	}

	isComing := func(w *work) bool {
		return l.proposals.parked.has(w.path) || l.deletions.candidates.has(w.path) || l.isUnread(w)
	}
	for top := range l.replaced.tops {
		if l.works.anyUnder(top, isComing) {
			l.timers.wakeBy(l.replaced.until)
			return false
		}
	}
	return true
}

// replacedFolders proposes those folders in one batch with all other small changes, which may be the other half of a move.
func (bb *batchBuilder) replacedFolders() {
	l := bb.l
	var b batch
	for _, top := range l.replaced.tops.sorted() {
		bb.folder(top, &b)
	}
	l.replaced = replacedFolders{}

	bounds := l.cfg
	bounds.BatchChanges, bounds.BatchBytes, bounds.BatchContent = l.cfg.FolderChanges, maxFolderBytes, math.MaxInt64
	bb.complete(b, bounds)
}
